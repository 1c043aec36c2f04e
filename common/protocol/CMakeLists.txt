conclave_layer(NAME protocol DIR protocol DEPENDS base)
conclave_flatc(conclave_protocol
  "${CMAKE_CURRENT_SOURCE_DIR}/schema/common.fbs"
  "${CMAKE_CURRENT_SOURCE_DIR}/schema/client.fbs"
  "${CMAKE_CURRENT_SOURCE_DIR}/schema/peer.fbs"
  "${CMAKE_CURRENT_SOURCE_DIR}/schema/disk.fbs")
