package kafkaimage

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// commandVariables hold a shell command whose output is the value of another variable.
var commandVariables = map[string]string{
	"HOSTNAME_COMMAND": "KAFKA_ADVERTISED_HOST_NAME", "PORT_COMMAND": "KAFKA_ADVERTISED_PORT",
	"BROKER_ID_COMMAND": "KAFKA_BROKER_ID", "RACK_COMMAND": "KAFKA_BROKER_RACK",
	"KAFKA_BROKER_ID_COMMAND": "KAFKA_BROKER_ID", "KAFKA_NODE_ID_COMMAND": "KAFKA_NODE_ID",
	"KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND": "KAFKA_CONTROLLER_QUORUM_VOTERS",
}

// runCommandVariables runs these commands. Their output also replaces _{HOSTNAME_COMMAND} and its
// like in other variables.
func (c *container) runCommandVariables() error {
	if c.env["CUSTOM_INIT_SCRIPT"] != "" {
		return errors.New("CUSTOM_INIT_SCRIPT is not run: put it into the service's command, followed by 'exec start-kafka.sh'")
	}
	for _, name := range slices.Sorted(maps.Keys(commandVariables)) {
		script := c.take(name)
		if script == "" {
			continue
		}
		command := exec.Command("bash", "-o", "pipefail", "-c", script)
		command.Stderr = os.Stderr
		out, err := command.Output()
		value := strings.TrimSpace(string(out))
		if err == nil && value == "" {
			err = errors.New("it prints nothing")
		}
		if err != nil {
			return fmt.Errorf("%s has failed (%w): write the value into %s, or where _{%[1]s} stands", name, err, commandVariables[name])
		}
		for other, text := range c.env {
			c.env[other] = strings.ReplaceAll(text, "_{"+name+"}", value)
		}
		c.setDefault(commandVariables[name], value)
	}
	return nil
}

// initScripts are run by Bitnami's image before the first start of a data directory.
const initScripts = "/docker-entrypoint-initdb.d/*.sh"

// runInitScripts gives them the process's own output, so that none holds up the start by leaving a
// child that waits for the broker.
func (c *container) runInitScripts() error {
	scripts, _ := filepath.Glob(c.path(initScripts)) // the pattern is valid
	for _, script := range scripts {
		command := exec.Command("bash", script)
		command.Stdout = os.Stdout
		command.Stderr = os.Stderr
		if err := command.Run(); err != nil {
			return fmt.Errorf("%s has failed: %w", script, err)
		}
	}
	return nil
}
