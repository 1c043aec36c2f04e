# http_core: HTTP/1.1 and HTTP/2 as values (requests taken apart, replies put together). http: its server over Asio.
find_library(HTTP_PARSER http_parser REQUIRED)
find_library(NGHTTP2 nghttp2 REQUIRED)
find_package(prometheus-cpp CONFIG REQUIRED COMPONENTS core)
conclave_layer(NAME http_core DIR http/core PURE DEPENDS base PRIVATE_LIBS ${HTTP_PARSER} ${NGHTTP2})
conclave_layer(NAME http DIR http DEPENDS base http_core PUBLIC_LIBS conclave_asio 
  PRIVATE_LIBS conclave_net OpenSSL::SSL OpenSSL::Crypto prometheus-cpp::core)
conclave_optimise_less(conclave_http)
