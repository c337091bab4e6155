package io.weir.config.edn;

import io.weir.model.Group;
import io.weir.model.Proxy;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Maps the path of a configuration value, such as {@code proxies[0].name}, to its line number in the file. */
public record Lines(Edn document) {

    public static final Lines NONE = new Lines(new Edn.Table(List.of(), 0));

    private static final Pattern STEP = Pattern.compile("\\.?([^.\\[\\]]+)|\\[([0-9]+)]");

    /**
     * Returns the line number of the value at a path, or 0 if there is no file. For a missing value, returns its
     * nearest ancestor's line.
     */
    public int of(String path) {
        return find(path, true).line();
    }

    public Edn at(String path) {
        return find(path, false);
    }

    public boolean has(String path) {
        return !(at(path) instanceof Edn.Nil);
    }

    public void forEachGroup(String path, Proxy proxy, BiConsumer<String, Group> visitor) {
        visitor.accept(path + ".default-target", proxy.defaultGroup());
        for (int i = 0; i < proxy.sourceRoutes().size(); i++) {
            Group group = proxy.sourceRoutes().get(i).group();
            visitor.accept(groupOf(path + ".source-routes[" + i + "]"), group);
        }
        for (int i = 0; i < proxy.sniRoutes().size(); i++) {
            Group group = proxy.sniRoutes().get(i).group();
            visitor.accept(groupOf(path + ".sni-routes[" + i + "]"), group);
        }
    }

    private String groupOf(String route) {
        return route + (has(route + ".target") ? ".target" : ".targets");
    }

    private Edn find(String path, boolean orNearest) {
        Edn nearest = document;
        Matcher steps = STEP.matcher(path);
        while (steps.find()) {
            Optional<Edn> next = step(nearest, steps);
            if (next.isEmpty()) {
                return orNearest ? nearest : new Edn.Nil(Edn.NO_LINE);
            }
            nearest = next.get();
        }
        return nearest;
    }

    private static Optional<Edn> step(Edn value, Matcher step) {
        String key = step.group(1);
        if (key != null) {
            return value instanceof Edn.Table table ? table.find(key) : Optional.empty();
        }
        int index = Integer.parseInt(step.group(2));
        return value instanceof Edn.Vector vector && index < vector.items().size()
                ? Optional.of(vector.items().get(index))
                : Optional.empty();
    }
}
