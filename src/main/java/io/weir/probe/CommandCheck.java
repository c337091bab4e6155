// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import java.io.IOException;
import java.util.List;
import java.util.Map;

/** The check {@code :type :command}. It runs a configured program, and passes if the exit code is 0. */
record CommandCheck(Map<String, List<String>> commands, ProcessReaper reaper) implements Check {

    @Override
    public CheckResult run(Probe probe, CheckConnection connection) throws IOException {
        String name = probe.check().options().command().orElse("");
        List<String> argv = commands.get(name);
        if (argv == null) {
            return new CheckResult.NotMade("the command \"" + name + "\" runs only for configured targets");
        }
        Map<String, String> environment = Program.environment(probe.clientPath().proxy(), probe.place());
        environment.put("WEIR_TARGET", probe.target().toString());
        probe.name().ifPresent(host -> environment.put("WEIR_HOST", host));
        try {
            Program.Outcome outcome =
                    Program.run(argv, environment, probe.check().timeout(), reaper);
            if (reaper.isClosed()) { // the node is shutting down, and may itself have killed the check program
                return CANCELLED;
            }
            CheckError error = outcome.exitCode().isPresent() ? CheckError.UNEXPECTED_STATUS : CheckError.TIMEOUT;
            return outcome.isSuccess()
                    ? connection.passed(outcome.text())
                    : connection.failed(error, "command " + name + ": " + outcome.text());
        } catch (IOException e) {
            return new CheckResult.NotMade("the command \"" + name + "\" does not start: " + e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return CANCELLED;
        }
    }
}
