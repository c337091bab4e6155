package io.weir.config.edn;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Heap;
import io.weir.testing.Seed;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import us.bpsm.edn.Keyword;
import us.bpsm.edn.parser.Parsers;

/** Tests that Weir's EDN parser gives the same results as the edn-java library. */
final class EdnLibraryTest {

    @Test
    void weir_and_the_reference_library_parse_random_edn_documents_identically() {
        Seed.runCases(2000, random -> {
            String text = randomValue(random, 4);
            Object expected = Parsers.newParser(Parsers.defaultConfiguration()).nextValue(Parsers.newParseable(text));
            assertThat(toLibraryValue(EdnReader.read(text, Heap.MAX_VALUES))).isEqualTo(expected);
        });
    }

    private static Object toLibraryValue(Edn node) {
        return switch (node) {
            case Edn.Text text -> text.value();
            case Edn.Int integer -> integer.value();
            case Edn.Decimal fraction -> fraction.value();
            case Edn.Bool flag -> flag.value();
            case Edn.Word word -> Keyword.newKeyword(word.name());
            case Edn.Nil nil -> null;
            case Edn.Other foreign -> throw new AssertionError(foreign);
            case Edn.Vector vector ->
                vector.items().stream().map(EdnLibraryTest::toLibraryValue).collect(Collectors.toList());
            case Edn.Table table -> {
                Map<Object, Object> map = new HashMap<>();
                table.entries().forEach(entry -> map.put(toLibraryValue(entry.key()), toLibraryValue(entry.value())));
                yield map;
            }
        };
    }

    private static String randomValue(Random random, int depth) {
        String separator = List.of(" ", "\n", ",", " ;; a ] comment }\n", " #_ [1 {:a 2}] ", "\t\r\n")
                .get(random.nextInt(6));
        return separator
                + switch (random.nextInt(depth > 0 ? 8 : 6)) {
                    case 0 -> Long.toString(random.nextLong());
                    case 1 -> Double.toString(random.nextGaussian());
                    case 2 -> random.nextBoolean() ? "true" : "false";
                    case 3 -> ":k" + random.nextInt(1000);
                    case 4 -> "nil";
                    case 5 ->
                        List.of("\"\"", "\"a b ; c\"", "\"q\\\"u\\\\o\\nte\"", "\"π ]\"")
                                .get(random.nextInt(4));
                    case 6 -> "[" + randomValues(random, depth, "") + "]";
                    default -> "{" + randomValues(random, depth, ":key") + "}";
                }
                + " ";
    }

    private static String randomValues(Random random, int depth, String keyPrefix) {
        return IntStream.range(0, random.nextInt(5))
                .mapToObj(i -> (keyPrefix.isEmpty() ? "" : keyPrefix + i + " ") + randomValue(random, depth - 1))
                .collect(Collectors.joining());
    }
}
