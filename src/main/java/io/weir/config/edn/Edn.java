package io.weir.config.edn;

import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/** A value of an EDN document with the line it begins on. Maps keep their order and their duplicate keys. */
public sealed interface Edn {

    int NO_LINE = 0;

    int line();

    default String description() {
        return switch (this) {
            case Text text -> "the string \"" + Excerpt.of(text.value()) + "\"";
            case Int integer -> "the number " + integer.value();
            case Decimal decimal -> "the number " + decimal.value();
            case Bool bool -> Boolean.toString(bool.value());
            case Word word -> "the keyword :" + Excerpt.of(word.name());
            case Nil _ -> "nil";
            case Vector _ -> "a vector";
            case Table _ -> "a map";
            case Other other -> other.description();
        };
    }

    default void forEachTable(Consumer<Table> visitor) {
        if (this instanceof Vector vector) {
            vector.items().forEach(item -> item.forEachTable(visitor));
        } else if (this instanceof Table table) {
            table.entries().forEach(entry -> entry.value().forEachTable(visitor));
            visitor.accept(table);
        }
    }

    record Text(String value, int line) implements Edn {}

    record Int(long value, int line) implements Edn {}

    record Decimal(double value, int line) implements Edn {}

    record Bool(boolean value, int line) implements Edn {}

    /** An EDN keyword. The name does not include the colon. */
    record Word(String name, int line) implements Edn {}

    record Nil(int line) implements Edn {}

    record Vector(List<Edn> items, int line) implements Edn {
        public Vector {
            items = List.copyOf(items);
        }
    }

    record Table(List<Entry> entries, int line) implements Edn {
        public Table {
            entries = List.copyOf(entries);
        }

        public Optional<Edn> find(String key) {
            for (Entry entry : entries) {
                if (entry.key() instanceof Word word && word.name().equals(key)) {
                    return Optional.of(entry.value());
                }
            }
            return Optional.empty();
        }
    }

    record Entry(Edn key, Edn value) {
        public Entry(String keyword, Edn value) {
            this(new Word(keyword, value.line()), value);
        }
    }

    /** Valid EDN that no configuration uses: sets, lists, tagged literals, symbols, characters, and numbers beyond 64 bits. */
    record Other(String description, int line) implements Edn {}
}
