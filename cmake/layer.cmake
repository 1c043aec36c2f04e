# Libraries and programs of the product. cmake/layers.txt has the folder, the purity and the edges of each.

file(STRINGS "${conclave_SOURCE_DIR}/cmake/layers.txt" CONCLAVE_LAYER_LINES REGEX "^[a-z]")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${conclave_SOURCE_DIR}/cmake/layers.txt")

# conclave_layer(NAME [ONE_BATCH] [OPTIMISE -O1] [PUBLIC_LIBS ...] [PRIVATE_LIBS ...]): the library conclave_<NAME>, from src/ and
# include/ of the layer's folder. The libraries to name here are those from outside the project.
# ONE_BATCH: compile all sources together, because a second batch of a large layer costs 4 to 9 s for the same headers.
# OPTIMISE: a level below -O3, for code off the path of a request. -O2 compiles a fifth faster, -O1 twice as fast,
# and -Og a quarter faster than -O1.
function(conclave_layer name)
  cmake_parse_arguments(L "ONE_BATCH" "OPTIMISE" "PUBLIC_LIBS;PRIVATE_LIBS" ${ARGN})
  set(line ${CONCLAVE_LAYER_LINES})
  list(FILTER line INCLUDE REGEX "^${name} ")
  if(NOT line MATCHES "^${name} +([^ :]+)( pure)?:(.*)$")
    message(FATAL_ERROR "layer '${name}' is not in cmake/layers.txt")
  endif()
  set(root "${conclave_SOURCE_DIR}/${CMAKE_MATCH_1}")
  if(CMAKE_MATCH_2)
    set_property(GLOBAL APPEND PROPERTY CONCLAVE_PURE_LAYERS ${name})
  endif()
  separate_arguments(edges UNIX_COMMAND "${CMAKE_MATCH_3}")

  set(target conclave_${name})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS "${root}/src/*.cpp" "${root}/src/*.hpp")
  file(GLOB_RECURSE headers CONFIGURE_DEPENDS "${root}/include/*.hpp")
  list(REMOVE_ITEM sources "${root}/src/main.cpp")
  if(NOT sources)
    message(FATAL_ERROR "layer '${name}' has no sources in ${root}/src")
  endif()
  add_library(${target} STATIC ${sources})
  if(IS_DIRECTORY "${root}/include")
    target_sources(${target} PUBLIC FILE_SET HEADERS BASE_DIRS "${root}/include" FILES ${headers})
    target_include_directories(${target} PRIVATE "${root}/src")
  else()  # a program, whose headers only its main() and its tests include
    target_include_directories(${target} PUBLIC "${root}/src")
  endif()
  set_target_properties(${target} PROPERTIES VERIFY_INTERFACE_HEADER_SETS ON POSITION_INDEPENDENT_CODE ON CONCLAVE_FOLDER "${root}")
  foreach(edge IN LISTS edges)
    if(edge MATCHES "^\\((.*)\\)$")
      target_link_libraries(${target} PRIVATE conclave_${CMAKE_MATCH_1})
    else()
      target_link_libraries(${target} PUBLIC conclave_${edge})
    endif()
  endforeach()
  target_link_libraries(${target} PUBLIC ${L_PUBLIC_LIBS} PRIVATE ${L_PRIVATE_LIBS})
  if(L_ONE_BATCH)
    set_target_properties(${target} PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
  endif()
  if(L_OPTIMISE)
    conclave_optimise(${target} ${L_OPTIMISE})
  endif()
  conclave_warnings(${target})
  if(L_OPTIMISE MATCHES "^-O[01g]$")
    conclave_use_precompiled(${target} layers_below_O2)
  else()
    conclave_use_precompiled(${target} layers)
  endif()
endfunction()

# conclave_program(PROGRAM LAYER [NO_INSTALL] [ARGUMENT of conclave_layer ...]): the layer, which is all of the program that tests can
# link, and the program itself from src/main.cpp or main/*.cpp. Both know CONCLAVE_VERSION.
function(conclave_program program layer)
  cmake_parse_arguments(P "NO_INSTALL" "" "" ${ARGN})
  conclave_layer(${layer} ${P_UNPARSED_ARGUMENTS})
  target_compile_definitions(conclave_${layer} PUBLIC CONCLAVE_VERSION="${PROJECT_VERSION}")
  get_target_property(root conclave_${layer} CONCLAVE_FOLDER)
  file(GLOB main CONFIGURE_DEPENDS "${root}/src/main.cpp" "${root}/main/*.cpp")
  add_executable(${program} ${main})
  target_link_libraries(${program} PRIVATE conclave_${layer})
  conclave_warnings(${program})
  conclave_optimise(${program} -O1)
  if(NOT P_NO_INSTALL)
    # The Debian package has its copy of libstdc++ there (package_files.cmake).
    conclave_search_path(${program} "$ORIGIN/../lib/conclave-${CMAKE_INSTALL_DEFAULT_COMPONENT_NAME}" ${CONCLAVE_LIBSTDCXX_DIR})
    install(TARGETS ${program} RUNTIME)
  endif()
endfunction()

# conclave_man_pages(FOLDER): installs the manual pages in it.
function(conclave_man_pages folder)
  foreach(section 1 5 8)
    file(GLOB pages CONFIGURE_DEPENDS "${folder}/*.${section}")
    if(pages)
      install(FILES ${pages} DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section})
    endif()
  endforeach()
endfunction()

# conclave_embed_page(LAYER NAMESPACE): compiles the files in page/ of the layer's folder into it (embed.cmake).
function(conclave_embed_page layer namespace)
  get_target_property(root conclave_${layer} CONCLAVE_FOLDER)
  file(GLOB page CONFIGURE_DEPENDS "${root}/page/*")
  set(script "${conclave_SOURCE_DIR}/cmake/embed.cmake")
  set(embedded "${CMAKE_CURRENT_BINARY_DIR}/${layer}_page.cpp")
  add_custom_command(OUTPUT "${embedded}"
    COMMAND ${CMAKE_COMMAND} "-DFROM=${root}/page" "-DTO=${embedded}" "-DNAMESPACE=${namespace}" -P "${script}"
    DEPENDS ${page} "${script}" COMMENT "Embedding the page of ${layer}")
  target_sources(conclave_${layer} PRIVATE "${embedded}")
  # Without a target of its own the command would wait for all libraries below, and the layers above would wait for it.
  add_custom_target(conclave_${layer}_page DEPENDS "${embedded}")
  add_dependencies(conclave_${layer} conclave_${layer}_page)
endfunction()
