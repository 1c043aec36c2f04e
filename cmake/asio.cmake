# Standalone Asio compiled once: whoever links conclave_asio sees declarations only, which keeps its own files quick to compile.
# Without the aligned allocator, which a file gets or not depending on what it includes before Asio: memory would be taken in one way
# and given back in another.
add_library(conclave_asio STATIC "${CMAKE_CURRENT_LIST_DIR}/asio.cpp")
target_compile_definitions(conclave_asio PUBLIC ASIO_STANDALONE ASIO_SEPARATE_COMPILATION ASIO_NO_DEPRECATED ASIO_DISABLE_STD_ALIGNED_ALLOC)
# A program that links the client may have its own Asio, of any version and with any settings, so ours has other names.
target_compile_definitions(conclave_asio PUBLIC asio=conclave_asio asio_signal_handler=conclave_asio_signal_handler
  asio_detail_posix_thread_function=conclave_asio_thread_function)
target_link_libraries(conclave_asio PUBLIC OpenSSL::SSL OpenSSL::Crypto Threads::Threads)
# The Asio of Debian 12 does not know that clang has coroutines.
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  target_compile_definitions(conclave_asio PUBLIC ASIO_HAS_CO_AWAIT ASIO_HAS_STD_COROUTINE)
endif()
# Thread sanitizer cannot see fences; the locks that Asio takes anyway are enough for it.
if(CONCLAVE_SANITIZE STREQUAL "thread")
  target_compile_definitions(conclave_asio PUBLIC ASIO_DISABLE_FENCED_BLOCK)
endif()
set_target_properties(conclave_asio PROPERTIES POSITION_INDEPENDENT_CODE ON)
