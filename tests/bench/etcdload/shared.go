package main

import (
	"context"
	"io"
	"log"
	"os"
	"sync"
)

var background = context.Background()

// check ends the program on an error, for workloads whose figures mean nothing after one.
func check(err error, what string) {
	if err != nil {
		log.Fatalf("%s: %v", what, err)
	}
}

func must[T any](result T, err error) T {
	check(err, "etcdload")
	return result
}

// inParallel calls step for each number below count. Caller n takes the numbers n, n + callers, and so on.
func inParallel(count, callers int, step func(number int)) {
	var running sync.WaitGroup
	running.Add(callers)
	for caller := 0; caller < callers; caller++ {
		go func(first int) {
			defer running.Done()
			for number := first; number < count; number += callers {
				step(number)
			}
		}(caller)
	}
	running.Wait()
}

func awaitEndOfInput() { must(io.Copy(io.Discard, os.Stdin)) }
