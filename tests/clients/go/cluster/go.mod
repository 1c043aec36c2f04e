module cluster

go 1.19

require conclave.invalid/conclave v0.0.0

replace conclave.invalid/conclave => ../../../../clients/go
