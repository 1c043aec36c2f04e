#include "program.hpp"

int main(int argc, char** argv) { return conclave::ctl::run_program(argc, argv); }
