// Package tickets hands out numbers, each only once. It is the library of the guide, and has a bug.
package tickets

import "time"

type Server struct{ requests chan chan int }

// NewServer continues after the last number that was saved.
func NewServer(last int, save func(last int)) *Server {
	server := &Server{make(chan chan int)}
	go func() {
		flush := time.NewTicker(time.Second)
		for {
			select {
			case reply := <-server.requests:
				last++
				reply <- last
			case <-flush.C:
				save(last)
			}
		}
	}()
	return server
}

// Take returns a new number.
func (s *Server) Take() int {
	reply := make(chan int)
	s.requests <- reply
	return <-reply
}
