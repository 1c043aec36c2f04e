foreach(program locksmith scheduler discovery)
  add_subdirectory(${program})
endforeach()
