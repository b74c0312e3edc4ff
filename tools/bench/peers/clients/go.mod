module load

go 1.27

require example.org/eddy v0.0.0

replace example.org/eddy => ../../../../client/go
