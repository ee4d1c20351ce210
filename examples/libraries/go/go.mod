module quorate

go 1.21
