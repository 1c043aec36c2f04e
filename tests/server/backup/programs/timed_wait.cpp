// Waits 10 ms on a condition variable, and prints the time of day in seconds (clocks_test.py).
#include <chrono>
#include <condition_variable>
#include <iostream>
#include <mutex>

int main() {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable().wait_for(lock, std::chrono::milliseconds(10), [] { return false; });
  std::cout << std::chrono::system_clock::to_time_t(std::chrono::system_clock::now()) << '\n';
}
