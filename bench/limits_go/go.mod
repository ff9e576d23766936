module limits_go

go 1.21

require golang.org/x/time v0.10.0
