// Runs some members of a hashicorp/memberlist fleet. It reads and prints the same as member-process.ts.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"

	"github.com/hashicorp/memberlist"
)

type observer string

func (at observer) NotifyJoin(node *memberlist.Node)  { fmt.Println("alive", at, node.Name) }
func (at observer) NotifyLeave(node *memberlist.Node) { fmt.Println("gone", at, node.Name) }
func (at observer) NotifyUpdate(*memberlist.Node)     {}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	var order struct {
		Members []struct {
			Id   string
			Port int
		}
		Seed struct{ Port int }
	}
	check(json.NewDecoder(os.Stdin).Decode(&order))
	for _, member := range order.Members {
		config := memberlist.DefaultLANConfig()
		config.Name = member.Id
		config.BindAddr = "127.0.0.1"
		config.BindPort = member.Port
		config.AdvertisePort = member.Port
		// Our transport encrypts too.
		config.SecretKey = make([]byte, 32)
		config.Events = observer(member.Id)
		config.LogOutput = io.Discard
		list, err := memberlist.Create(config)
		check(err)
		_, err = list.Join([]string{fmt.Sprint("127.0.0.1:", order.Seed.Port)})
		check(err)
	}
	fmt.Println("started")
	io.Copy(io.Discard, os.Stdin)
}
