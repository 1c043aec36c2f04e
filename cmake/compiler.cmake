# The compilers that conclave needs, and the standards in which it is written. The installed C headers stay valid as C11.
set(oldest_GNU 16)
set(oldest_Clang 22)
set(oldest "${oldest_${CMAKE_CXX_COMPILER_ID}}")
if(oldest AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS oldest)
  message(FATAL_ERROR "conclave needs GCC ${oldest_GNU} or clang ${oldest_Clang}, or later, but ${CMAKE_CXX_COMPILER} is version "
    "${CMAKE_CXX_COMPILER_VERSION}. Choose another with CC and CXX, in a new build directory. See docs/start/build.md.")
endif()

foreach(language C CXX)
  set(CMAKE_${language}_STANDARD 23)
  set(CMAKE_${language}_STANDARD_REQUIRED ON)
  set(CMAKE_${language}_EXTENSIONS OFF)
endforeach()
# No source imports a module. The search would preprocess each source a second time, and keep it out of its batch.
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
