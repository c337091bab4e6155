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
        String top = String.join(" ", control.weir().words("top", "--interval", "0.2"));
        String session =
                "stty rows 9 cols 60; echo before=$(stty -g)=; " + top + "; echo ended with $?; echo after=$(stty -g)=";

        // Send all key presses (a, r, t, b, q) at once. The terminal buffers them until "weir top" reads them.
        List<String> shown = control.site()
                .balancer()
                .run("printf artbq | TERM=xterm script -qec '" + session + "' /dev/null")
                .lines()
                .toList();

        String page = String.join("\n", shown);
        assertThat(page)
                .contains("\u001b[?1049h", "by active", "by active, reversed", "by target", "by bytes", "\u001b[?1049l")
                .contains("0 B/s to targets")
                .contains("ended with 0");
        assertThat(modes("after", page)).isEqualTo(modes("before", page));
        assertThat(page.substring(page.indexOf("\u001b[H"), page.indexOf("\u001b[?1049l"))
                        .split("\n|\u001b\\[H"))
                .anyMatch(line -> line.contains("web    " + control.target(1)))
                .allMatch(
                        line -> line.replaceAll("\u001b\\[[?0-9;]*[a-zA-Z]", "").length() <= 60);
    }

    /**
     * Extracts the output of {@code stty -g} from a terminal session. Ignores any echoed key presses on the same line.
     *
     * @param page all output of the terminal session
     */
    private static String modes(String when, String page) {
        Matcher modes = Pattern.compile(when + "=([0-9a-f:]+)=").matcher(page);
        assertThat(modes.find())
                .as("the settings %s the command, in %s", when, page)
                .isTrue();
        return modes.group(1);
    }
}
