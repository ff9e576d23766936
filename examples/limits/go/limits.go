package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"time"
)

// Limits asks Shoal for each request whether its customer may make it.
type Limits struct {
	URL   string                     // of Shoal's HTTP port
	Key   string                     // an access key of Shoal; may be empty
	Rules string                     // such as "api=requests:10/s,burst=20"
	Of    func(*http.Request) string // whose budget a request is counted in
}

var shoal = &http.Client{Timeout: time.Second}

// keyOf shortens a name that is over Shoal's 200 bytes.
func keyOf(name string) string {
	if len(name) <= 200 {
		return name
	}
	return fmt.Sprintf("%x", sha256.Sum256([]byte(name)))
}

// check does not end with the customer's request, or hanging up would get it past the limit.
func (l *Limits) check(name string) (*http.Response, error) {
	body, err := json.Marshal(map[string]any{"key": keyOf(name), "limits": l.Rules, "refuse": true})
	if err != nil {
		return nil, err
	}
	ask, err := http.NewRequest("POST", l.URL+"/v1/limits/check", bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	ask.Header.Set("api-key", l.Key)
	return shoal.Do(ask)
}

// Wrap answers 429 for whoever is over its limit, and tells everybody what is left.
func (l *Limits) Wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer, err := l.check(l.Of(r))
		if err != nil {
			log.Printf("limits: a request passes uncounted: %v", err)
			next.ServeHTTP(w, r)
			return
		}
		defer answer.Body.Close()
		text, _ := io.ReadAll(answer.Body) // only for the log
		for _, name := range []string{"RateLimit", "RateLimit-Policy", "Retry-After"} {
			if value := answer.Header.Get(name); value != "" {
				w.Header().Set(name, value)
			}
		}
		switch status := answer.StatusCode; {
		case status == http.StatusOK:
			next.ServeHTTP(w, r)
		case status == http.StatusTooManyRequests:
			if answer.Header.Get("RateLimit") == "" { // no rule refused, but Shoal has no room
				log.Printf("limits: Shoal refuses the check: %d %s", status, text)
			}
			http.Error(w, "too many requests", status)
		case status >= http.StatusInternalServerError:
			log.Printf("limits: a request passes uncounted: %d %s", status, text)
			next.ServeHTTP(w, r)
		default:
			log.Printf("limits: Shoal refuses the check: %d %s", status, text)
			http.Error(w, "the limits cannot be checked", http.StatusInternalServerError)
		}
	})
}
