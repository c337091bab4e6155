// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.model.Prefixes;
import io.weir.model.ProxyOption;
import io.weir.testing.Seed;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Property tests that import whole files, in various encodings and with random damage. */
class ImportedFilesTest {

    @TempDir
    private Path directory;

    @Test
    void whitespace_and_encoding_do_not_affect_the_import() throws Exception {
        for (Path sample : Imports.samples()) {
            Import original = Imports.of(sample);
            assertThat(original.hasBreakingRemarks())
                    .as("%s", original.remarks())
                    .isFalse();
            String text = Files.readString(sample)
                    .replace("    ", "\t")
                    .replaceAll("(?<![\\\\])\n", " # 注释 表\n")
                    .replace("\n", "\r\n");
            for (String charset : List.of("UTF-8", "UTF-16", "GBK", "Shift_JIS")) {
                Import reencoded = Imports.of(Files.write(directory.resolve("saved"), text.getBytes(charset)));
                assertThat(Imports.singleLine(reencoded))
                        .as("%s in %s", sample, charset)
                        .isEqualTo(Imports.singleLine(original));
            }
        }
    }

    @Test
    void the_importer_reports_an_unknown_directive_with_its_line_number() throws Exception {
        for (Path sample : Imports.samples()) {
            List<String> lines = Files.readAllLines(sample);
            for (int i = 1; i < lines.size(); i++) {
                if (lines.get(i)
                        .matches(" +(server|listen|bind|real_server|lb_algo|weight|mode|connect_timeout) .*[^\\\\]")) {
                    List<String> changed = new ArrayList<>(lines);
                    changed.add(i, "novel thing;");
                    int lineNumber = i + 1;
                    assertThat(Imports.of(Files.write(directory.resolve("in"), changed))
                                    .remarks())
                            .as("%s:%d", sample, lineNumber)
                            .anyMatch(remark -> remark.contains("in:" + lineNumber + ": "));
                }
            }
        }
    }

    @Test
    @Timeout(300)
    void randomly_edited_input_is_refused_or_gives_a_valid_configuration() throws Exception {
        List<List<String>> texts = new ArrayList<>();
        for (Path sample : Imports.samples()) {
            texts.add(List.of(
                    Files.readString(sample).replaceAll("(?m)^#.*\n", "").split("(?<=[\\s;:])|(?=[\\s;])")));
        }
        List<String> specialTokens = List.of(
                "{",
                "}",
                ";",
                "\"",
                "'",
                "\\",
                "$",
                "${",
                "#",
                "!",
                "\n",
                "0",
                "-1",
                "99999999999",
                "",
                "\0",
                "*",
                ":",
                "/",
                "é",
                "include in",
                "@",
                "~SEQ(",
                ",",
                "\"\"");
        Seed.runCases(8000, random -> {
            List<String> words = new ArrayList<>(texts.get(random.nextInt(texts.size())));
            for (int edits = 1 + random.nextInt(4); edits > 0; edits--) {
                List<String> tokenPool = List.of(specialTokens, words, texts.get(random.nextInt(texts.size())))
                        .get(random.nextInt(3));
                int index = random.nextInt(words.size());
                words.set(
                        index,
                        (random.nextBoolean() ? words.get(index) : "")
                                + tokenPool.get(random.nextInt(tokenPool.size())));
            }
            try {
                Imports.desired(Imports.of(directory, String.join("", words)));
            } catch (Import.UnreadableException refused) {
                assertThat(refused.problems()).allMatch(problem -> problem.matches(".*in:[0-9]+: .+"));
            }
        });
    }

    /**
     * HAProxy and nginx apply the first access rule that matches, whereas Weir applies the rule with the longest
     * prefix. So the import cannot simply copy the rules.
     */
    @Test
    void imported_access_rules_admit_the_same_clients_as_the_original_rules() {
        Seed.runCases(800, random -> {
            Map<Cidr, Boolean> rules = new LinkedHashMap<>();
            for (int i = random.nextInt(6); i >= 0; i--) {
                rules.putIfAbsent(
                        Cidr.parse("10.0.0." + random.nextInt(16) + "/"
                                + (random.nextInt(8) == 0 ? 0 : 28 + random.nextInt(5))),
                        random.nextBoolean());
            }
            boolean isNginx = random.nextBoolean();
            String lines = rules.entrySet().stream()
                    .map(rule -> isNginx
                            ? (rule.getValue() ? "allow " : "deny ") + rule.getKey() + ";"
                            : "tcp-request connection " + (rule.getValue() ? "accept" : "reject") + " if { src "
                                    + rule.getKey() + " }")
                    .collect(Collectors.joining("\n"));
            List<io.weir.model.Proxy> proxies = Imports.desired(Imports.of(
                            directory,
                            (isNginx
                                            ? "server { listen 192.0.2.80:80; proxy_pass a:1;\n%s }"
                                            : "listen s\nbind 192.0.2.80:80\nserver a a\n%s")
                                    .formatted(lines)))
                    .proxies();
            for (int lastOctet = 0; lastOctet <= 16; lastOctet++) {
                IpAddress client = IpAddress.parse("10.0.0." + lastOctet);
                boolean expected = rules.entrySet().stream()
                        .filter(rule -> rule.getKey().contains(client))
                        .findFirst()
                        .map(Map.Entry::getValue)
                        .orElse(true);
                assertThat(proxies.stream().anyMatch(proxy -> admits(proxy, client)))
                        .as("%s by %s", client, lines)
                        .isEqualTo(expected);
            }
        });
    }

    private static boolean admits(io.weir.model.Proxy proxy, IpAddress client) {
        ToIntFunction<Optional<Prefixes>> longestMatch = list -> list.stream()
                .flatMap(prefixes -> prefixes.all().stream())
                .filter(prefix -> prefix.contains(client))
                .mapToInt(Cidr::prefixLength)
                .max()
                .orElse(-1);
        int denyPrefixLength = longestMatch.applyAsInt(proxy.option(ProxyOption.DENY));
        return proxy.option(ProxyOption.ALLOW).isPresent()
                ? longestMatch.applyAsInt(proxy.option(ProxyOption.ALLOW)) > denyPrefixLength
                : denyPrefixLength < 0;
    }
}
