package io.weir.cli.render;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Command;

class ManualPagesTest {

    @Command(
            name = "weir",
            description = {"Does it", "at once.", "", "Examples:", "  weir a", "  weir b", "", "'a' is first."},
            footer = {"", "Example:", "  weir c"})
    private static final class SampleCommand {}

    @Test
    void manual_pages_keep_the_line_breaks_of_examples_and_reflow_paragraphs() {
        String page =
                new ManualPages(new CommandLine(new SampleCommand())).pages().get("weir");
        assertThat(page)
                .contains(
                        "weir \\- Does it at once\n",
                        ".SH DESCRIPTION\nDoes it\nat once.\n.PP\nExamples:\n.nf\n  weir a\n  weir b\n.fi\n.PP\n\\&'a' is first.\n",
                        ".SH NOTES\nExample:\n.nf\n  weir c\n.fi\n");
    }

    @Test
    void man_page_text_is_escaped_so_that_roff_does_not_interpret_it_as_commands() {
        assertThat(ManualPages.escape(".profile\n'a' \\ `b`\n-c")).isEqualTo("\\&.profile\n\\&'a' \\e b\n\\-c");
    }
}
