package io.weir.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.render.Table;
import org.junit.jupiter.api.Test;

class ControlCharactersTest {

    @Test
    void table_cells_have_their_control_characters_replaced() {
        Table table = new Table("TARGET", "ERROR");
        table.row("10.0.0.1:80", "\u001b[2Jgone\nanother row\u009b1m");

        assertThat(table.lines())
                .containsExactly("TARGET       ERROR", "10.0.0.1:80  \ufffd[2Jgone\ufffdanother row\ufffd1m");
    }

    @Test
    void replacing_control_characters_in_a_message_keeps_line_feeds_and_tabs() {
        assertThat(ControlCharacters.replaceInLines("one\n\ttwo\u0007")).isEqualTo("one\n\ttwo\ufffd");
    }
}
