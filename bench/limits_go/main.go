// What a check of Go's x/time/rate costs, measured as `bench_limits cost` measures Shoal's:
// the same rule, names and times, on one thread, the best of five rounds. A limiter is found by
// its name in a map behind a lock, as a server would keep them.
package main

import (
	"fmt"
	"os"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

const (
	checks = 1000000
	rounds = 5
)

type limiters struct {
	mutex  sync.Mutex
	byName map[string]*rate.Limiter
}

func (l *limiters) allow(name string, now time.Time) bool {
	l.mutex.Lock()
	one, ok := l.byName[name]
	if !ok {
		one = rate.NewLimiter(1000, 1000)
		l.byName[name] = one
	}
	l.mutex.Unlock()
	return one.AllowN(now, 1)
}

func timeChecks(count int) float64 {
	names := make([]string, count)
	for i := range names {
		names[i] = fmt.Sprintf("shop-%d", i)
	}
	l := limiters{byName: map[string]*rate.Limiter{}}
	now := time.Now()
	best := 1e9
	for round := 0; round < rounds; round++ {
		allowed := 0
		start := time.Now()
		for i := 0; i < checks; i++ {
			now = now.Add(time.Microsecond)
			if l.allow(names[i*7919%count], now) {
				allowed++
			}
		}
		best = min(best, float64(time.Since(start).Nanoseconds())/checks)
		if allowed == 0 {
			fmt.Fprintln(os.Stderr, "nothing was allowed")
			os.Exit(1)
		}
	}
	return best
}

func main() {
	fmt.Printf("x/time/rate one_ns=%.0f many_ns=%.0f\n", timeChecks(1), timeChecks(10000))
}
