module example.org/eddy

go 1.27
