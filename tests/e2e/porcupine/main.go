// Has Porcupine judge histories of a register. Each line of standard input is one, a JSON list of
// events; for each it prints Ok, Illegal, or Unknown when a minute was not enough.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

// A write of the value, or a read that saw it. The register holds 0 at first.
type event struct {
	IsWrite bool  `json:"is_write"`
	Value   int   `json:"value"`
	Begin   int64 `json:"begin"`
	End     int64 `json:"end"`
}

var register = porcupine.Model{
	Init: func() any { return 0 },
	Step: func(state, input, _ any) (bool, any) {
		e := input.(event)
		return e.IsWrite || e.Value == state, e.Value
	},
}

func main() {
	histories := json.NewDecoder(os.Stdin)
	for {
		var events []event
		if err := histories.Decode(&events); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		operations := make([]porcupine.Operation, len(events))
		for i, e := range events {
			operations[i] = porcupine.Operation{Input: e, Call: e.Begin, Return: e.End}
		}
		fmt.Println(porcupine.CheckOperationsTimeout(register, operations, time.Minute))
	}
}
