package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Tests {@code weir top} in a pseudo-terminal that script(1) provides. */
abstract class TopCases {

    private final ControlSite shared;

    TopCases(ControlSite shared) {
        this.shared = shared;
    }

    @Test
    void the_top_command_responds_to_key_presses_and_restores_the_terminal() {
        ControlSite control = shared.withNewService(1, "", "");
        String top = String.join(" ", control.weir().commandLine("top", "--interval", "0.2"));
        String session =
                "stty rows 9 cols 60; echo before=$(stty -g)=; " + top + "; echo ended with $?; echo after=$(stty -g)=";

        // Send all key presses (a, r, t, b, q) at once. The terminal buffers them until "weir top" reads them.
        List<String> lines = control.site()
                .balancer()
                .run("printf artbq | TERM=xterm script -qec '" + session + "' /dev/null")
                .lines()
                .toList();

        String output = String.join("\n", lines);
        assertThat(output)
                .contains("\u001b[?1049h", "by active", "by active, reversed", "by target", "by bytes", "\u001b[?1049l")
                .contains("0 B/s to targets")
                .contains("ended with 0");
        assertThat(terminalSettings("after", output)).isEqualTo(terminalSettings("before", output));
        assertThat(output.substring(output.indexOf("\u001b[H"), output.indexOf("\u001b[?1049l"))
                        .split("\n|\u001b\\[H"))
                .anyMatch(line -> line.contains("web    " + control.target(1)))
                .allMatch(
                        line -> line.replaceAll("\u001b\\[[?0-9;]*[a-zA-Z]", "").length() <= 60);
    }

    /**
     * Extracts the output of {@code stty -g} from a terminal session. Ignores any echoed key presses on the same line.
     *
     * @param output all output of the terminal session
     */
    private static String terminalSettings(String label, String output) {
        Matcher matcher = Pattern.compile(label + "=([0-9a-f:]+)=").matcher(output);
        assertThat(matcher.find())
                .as("the settings %s the command, in %s", label, output)
                .isTrue();
        return matcher.group(1);
    }
}
