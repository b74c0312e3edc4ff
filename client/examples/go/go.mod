module cart

go 1.19

require example.org/eddy v0.0.0

replace example.org/eddy => ../../go
