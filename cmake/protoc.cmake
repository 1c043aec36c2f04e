# conclave_protoc(NAME etcd_messages DIR server/gateway/messages): the library conclave_<NAME>, made of what protoc gives for DIR/*/*.proto.
# Headers are included by the path of their schema below DIR ("etcd/kv.pb.h"), as system headers: our warnings are for our code.
function(conclave_protoc)
  cmake_parse_arguments(P "" "NAME;DIR" "" ${ARGN})
  set(root "${CMAKE_SOURCE_DIR}/${P_DIR}")
  set(out "${CMAKE_BINARY_DIR}/generated/${P_NAME}")
  file(MAKE_DIRECTORY "${out}")
  file(GLOB_RECURSE schemas CONFIGURE_DEPENDS "${root}/*.proto")
  set(sources)
  set(headers)
  foreach(schema IN LISTS schemas)
    file(RELATIVE_PATH stem "${root}" "${schema}")
    string(REGEX REPLACE "\\.proto$" "" stem "${stem}")
    list(APPEND sources "${out}/${stem}.pb.cc")
    list(APPEND headers "${out}/${stem}.pb.h")
  endforeach()
  add_custom_command(
    OUTPUT ${sources} ${headers}
    COMMAND protobuf::protoc "--proto_path=${root}" "--cpp_out=${out}" ${schemas}
    DEPENDS ${schemas}
    COMMENT "Generating the messages of ${P_NAME}")
  set(target conclave_${P_NAME})
  # One file includes them all: most of the time to compile one goes into protobuf's headers. With protobuf 3, two private names are the
  # same in each file. Later versions have others, so their files are compiled one by one.
  if(Protobuf_VERSION VERSION_LESS 4)
    set(batch "")
    foreach(source IN LISTS sources)
      file(RELATIVE_PATH path "${out}" "${source}")
      string(MAKE_C_IDENTIFIER "${path}" id)
      foreach(name schemas file_default_instances)
        string(APPEND batch "#undef ${name}\n#define ${name} ${name}_${id}\n")
      endforeach()
      string(APPEND batch "#include \"${path}\"\n")
    endforeach()
    file(CONFIGURE OUTPUT "${out}/${P_NAME}.cc" CONTENT "${batch}" @ONLY)
    set_source_files_properties("${out}/${P_NAME}.cc" PROPERTIES OBJECT_DEPENDS "${sources}")
    set(sources "${out}/${P_NAME}.cc")
  endif()
  add_library(${target} STATIC ${sources})
  add_library(conclave::${P_NAME} ALIAS ${target})
  set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE ON UNITY_BUILD OFF)
  target_include_directories(${target} SYSTEM PUBLIC "$<BUILD_INTERFACE:${out}>")
  target_link_libraries(${target} PUBLIC protobuf::libprotobuf)
  # Who includes a header needs it generated first.
  add_custom_target(${target}_headers DEPENDS ${headers})
  add_dependencies(${target} ${target}_headers)
endfunction()
