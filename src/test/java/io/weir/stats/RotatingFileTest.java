package io.weir.stats;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RotatingFileTest {

    @TempDir
    private Path directory;

    @Test
    void directories_are_created_and_lines_are_appended() throws IOException {
        Path path = directory.resolve("a/b/access.log");
        write(path, 1000, 3, "one");
        write(path, 1000, 3, "two");
        assertThat(Files.readAllLines(path)).containsExactly("one", "two");
    }

    @Test
    void rotation_keeps_no_more_than_the_maximum_number_of_files() throws IOException {
        Path path = directory.resolve("access.log");
        try (RotatingFile file = new RotatingFile(path, 10, 3)) {
            for (String line : List.of("aaaa", "bbbb", "cccc", "dddd", "eeee", "ffff", "gggg", "hhhh", "iiii")) {
                file.append((line + "\n").getBytes(US_ASCII));
            }
        }
        assertThat(names()).containsExactly("access.log", "access.log.1", "access.log.2");
        assertThat(Files.readAllLines(path)).containsExactly("iiii");
        assertThat(Files.readAllLines(directory.resolve("access.log.1"))).containsExactly("gggg", "hhhh");
        assertThat(Files.readAllLines(directory.resolve("access.log.2"))).containsExactly("eeee", "ffff");
    }

    @Test
    void a_full_file_is_truncated_if_only_one_file_may_be_kept() throws IOException {
        Path path = directory.resolve("access.log");
        write(path, 10, 1, "aaaa");
        write(path, 10, 1, "bbbb");
        write(path, 10, 1, "cccc");
        assertThat(names()).containsExactly("access.log");
        assertThat(Files.readAllLines(path)).containsExactly("cccc");
    }

    @Test
    void an_incomplete_last_line_is_removed() throws IOException {
        Path path = directory.resolve("access.log");
        Files.writeString(path, "whole\nhal");
        write(path, 1000, 3, "next");
        assertThat(Files.readAllLines(path)).containsExactly("whole", "next");
        Files.writeString(path, "hal");
        write(path, 1000, 3, "next");
        assertThat(Files.readAllLines(path)).containsExactly("next");
        Files.writeString(path, "x".repeat(100_000) + "\n" + "y".repeat(60_000));
        write(path, 1_000_000, 3, "next");
        assertThat(Files.readAllLines(path)).containsExactly("x".repeat(100_000), "next");
    }

    @Test
    void logging_continues_at_offset_zero_after_logrotate_truncates_the_file() throws IOException {
        Path path = directory.resolve("access.log");
        try (RotatingFile file = new RotatingFile(path, 1000, 3)) {
            file.append("one\n".getBytes(US_ASCII));
            Files.writeString(path, ""); // simulates logrotate's copytruncate
            file.append("two\n".getBytes(US_ASCII));
        }
        assertThat(path).hasContent("two\n");
    }

    @Test
    void a_moved_or_deleted_file_is_recreated() throws IOException {
        Path path = directory.resolve("logs/access.log");
        Path moved = directory.resolve("logs/access.log-today");
        try (RotatingFile file = new RotatingFile(path, 1000, 3)) {
            file.append("one\n".getBytes(US_ASCII));
            Files.move(path, moved);
            file.closeIfReplaced();
            file.append("two\n".getBytes(US_ASCII));
            Files.delete(path);
            Files.delete(moved);
            Files.delete(directory.resolve("logs"));
            file.closeIfReplaced();
            file.append("three\n".getBytes(US_ASCII));
            file.closeIfReplaced();
            file.append("four\n".getBytes(US_ASCII));
        }
        assertThat(Files.readAllLines(path)).containsExactly("three", "four");
    }

    private static void write(Path path, long maxBytes, int maxFiles, String line) throws IOException {
        try (RotatingFile file = new RotatingFile(path, maxBytes, maxFiles)) {
            file.append((line + "\n").getBytes(US_ASCII));
        }
    }

    private List<String> names() throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.map(file -> file.getFileName().toString()).sorted().toList();
        }
    }
}
