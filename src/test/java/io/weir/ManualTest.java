package io.weir;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the README and the pages under {@code docs}. */
final class ManualTest {

    private static final Pattern LINK = Pattern.compile("]\\(([^)#\\s]*)(?:#([^)\\s]+))?\\)");
    private static final Pattern CLASS = Pattern.compile("`((?:[a-z]+/)+[A-Z]\\w+)`");
    private static final Pattern HEADER = Pattern.compile("`(?:bpf/)?([\\w/]+\\.(?:h|bpf\\.c))`");
    private static final Pattern C_COMMENT = Pattern.compile("(?s)/\\*.*?\\*/");
    private static final Pattern FILE_IN_COMMENT =
            Pattern.compile("\\b(?:[\\w/]+\\.(?:h|bpf\\.c)|(?:[a-z]+/)+[A-Z][a-z]\\w+)\\b");
    private static final Pattern HEADING = Pattern.compile("(?m)^#+ (.+)$");

    private static Stream<Path> pages() throws IOException {
        return Stream.concat(
                Stream.of("README.md", "CONTRIBUTING.md", "SECURITY.md", "bpf/README.md", "bpf/COST.md")
                        .map(Path::of),
                Files.list(Path.of("docs")).filter(file -> file.toString().endsWith(".md")));
    }

    @Test
    void each_link_points_to_an_existing_file_and_heading() throws IOException {
        List<String> brokenLinks = pages().flatMap(page -> LINK.matcher(readText(page))
                        .results()
                        .filter(link -> !link.group(1).startsWith("https:"))
                        .filter(link -> !linkTargetExists(page, link.group(1), link.group(2)))
                        .map(link -> page + ": " + link.group()))
                .toList();
        assertThat(brokenLinks).isEmpty();
    }

    @Test
    void the_readme_links_to_every_page() throws IOException {
        String readme = readText(Path.of("README.md"));
        assertThat(pages().filter(page -> page.startsWith("docs")))
                .isNotEmpty()
                .allSatisfy(page -> assertThat(readme).contains("(" + page + ")"));
    }

    @Test
    void the_configuration_in_the_readme_is_runnable_without_warnings() {
        String example = readText(Path.of("README.md")).split("```edn\n")[1].split("```")[0];
        ConfigFile file = ConfigFile.read(example, "README.md");
        assertThat(file.runnable().proxies()).hasSize(1);
        assertThat(file.warnings()).isEmpty();
    }

    @Test
    void all_files_mentioned_in_the_architecture_page_exist() throws IOException {
        String architecture = readText(Path.of("docs/architecture.md")) + readText(Path.of("bpf/README.md"));
        List<Path> files = Stream.concat(
                        CLASS.matcher(architecture)
                                .results()
                                .map(match -> Path.of("src/main/java/io/weir", match.group(1) + ".java")),
                        HEADER.matcher(architecture).results().map(match -> Path.of("bpf", match.group(1))))
                .toList();
        assertThat(files)
                .hasSizeGreaterThan(30)
                .allSatisfy(file -> assertThat(file).isRegularFile());
    }

    /** A comment may omit the file's directory, and the extension ".java". */
    @Test
    void comments_in_the_data_path_refer_only_to_existing_files() throws IOException {
        try (Stream<Path> walk = Stream.concat(Files.walk(Path.of("bpf")), Files.walk(Path.of("src/main/java")))) {
            List<Path> files = walk.toList();
            assertThat(files.stream()
                            .filter(file -> file.toString().matches(".*\\.[ch]"))
                            .flatMap(file -> C_COMMENT.matcher(readText(file)).results())
                            .flatMap(comment ->
                                    FILE_IN_COMMENT.matcher(comment.group()).results())
                            .map(match -> match.group())
                            .filter(name -> !name.matches("linux/\\w+\\.h")) // the kernel's headers
                            .distinct())
                    .hasSizeGreaterThan(30)
                    .filteredOn(name ->
                            files.stream().noneMatch(file -> file.endsWith(name) || file.endsWith(name + ".java")))
                    .isEmpty();
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "layouts",
                "getting-started",
                "moving",
                "moving-a-pair",
                "kubernetes",
                "changes",
                "recovery",
                "troubleshooting",
                "upgrading"
            })
    void a_guide_has_at_most_100_lines(String guide) {
        assertThat(readText(Path.of("docs", guide + ".md")).lines()).hasSizeLessThanOrEqualTo(100);
    }

    @Test
    void only_the_upgrade_guide_mentions_earlier_versions() throws IOException {
        assertThat(pages().filter(page ->
                        page.startsWith("docs") && readText(page).matches("(?is).*earlier\\s+versions?\\b.*")))
                .containsExactly(Path.of("docs/upgrading.md"));
    }

    @Test
    void all_manual_pages_cited_in_messages_exist() throws IOException {
        try (Stream<Path> files = Files.walk(Path.of("src/main/java"))) {
            assertThat(files.filter(Files::isRegularFile)
                            .flatMap(file -> Pattern.compile("docs/[a-z-]+\\.md")
                                    .matcher(readText(file))
                                    .results())
                            .map(match -> Path.of(match.group())))
                    .isNotEmpty()
                    .allSatisfy(page -> assertThat(page).isRegularFile());
        }
    }

    private static boolean linkTargetExists(Path page, String file, String heading) {
        Path linkTarget = file.isEmpty() ? page : page.resolveSibling(file).normalize();
        return Files.exists(linkTarget)
                && (heading == null || anchors(linkTarget).contains(heading));
    }

    /** The anchors that GitHub generates for a page's headings. */
    private static Set<String> anchors(Path page) {
        return HEADING.matcher(readText(page))
                .results()
                .map(heading -> heading.group(1)
                        .toLowerCase(Locale.ROOT)
                        .replaceAll("[^\\p{L}\\p{N} _-]", "")
                        .replace(' ', '-'))
                .collect(Collectors.toSet());
    }

    private static String readText(Path page) {
        try {
            return Files.readString(page);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
