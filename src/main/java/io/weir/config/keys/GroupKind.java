package io.weir.config.keys;

import io.weir.config.edn.Edn;
import io.weir.config.keys.TargetKeys.Draft;
import io.weir.config.keys.TargetKeys.Member;
import io.weir.config.schema.JsonSchema;
import io.weir.config.schema.Keys;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Section;
import io.weir.config.schema.Value;
import io.weir.model.Destination;
import io.weir.model.Group;
import io.weir.model.HealthCheck;
import io.weir.model.MappedList;
import io.weir.model.PortRange;
import io.weir.model.Target;
import io.weir.model.TargetOptions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/** Reads and writes the targets of a group: a string or a map for one target, a vector for several. */
public final class GroupKind implements Kind<Group> {

    /** An instance for writing target lists and their JSON schema. Parsing needs an instance for a specific proxy. */
    public static final GroupKind ANY = new GroupKind(HealthCheck.DEFAULT, List.of());

    private final Kind<HealthCheck> healthCheck;
    private final List<PortRange> listener;

    /**
     * Creates the parser for the target lists of one proxy.
     *
     * @param healthDefaults the default values for a target's {@code :health-check}
     * @param listener the proxy's listening ports if it has several, otherwise empty. With several listening ports, a
     *     target may omit its own port
     */
    public GroupKind(HealthCheck healthDefaults, List<PortRange> listener) {
        this.healthCheck = HealthCheckKeys.STRUCTURE.over(healthDefaults);
        this.listener = listener;
    }

    @Override
    public Optional<Group> read(Value value) {
        if (!(value.edn() instanceof Edn.Vector)) {
            return build(List.of(value));
        }
        return value.items(TargetKeys.ALLOWED).flatMap(items -> {
            if (items.isEmpty() || items.size() > Group.MAX_TARGETS) {
                return value.refuse(
                        "found " + items.size() + " targets; a group has 1 to " + Group.MAX_TARGETS + " targets");
            }
            return build(items);
        });
    }

    @Override
    public List<Map<String, Object>> write(Group group) {
        return MappedList.of(
                group.targets(),
                target -> TargetKeys.STRUCTURE.write(new Member(
                        target, group.options(target), group.optional().contains(target.destination()))));
    }

    @Override
    public Map<String, Object> schema() {
        return JsonSchema.reference("Targets");
    }

    /** Returns the definition of the JSON schema named {@code Targets}. */
    public static Map<String, Object> definition() {
        Map<String, Object> one = Map.of("oneOf", List.of(JsonSchema.type("string"), TargetKeys.STRUCTURE.schema()));
        Map<String, Object> several =
                JsonSchema.type("array", "items", one, "minItems", 1, "maxItems", Group.MAX_TARGETS);
        return JsonSchema.inOrder(
                "oneOf",
                List.of(one, several),
                "description",
                "One target or several, each as an object or as a string such as 10.0.0.1:8080");
    }

    private Optional<Group> build(List<Value> values) {
        List<Draft> drafts = new ArrayList<>();
        values.forEach(value -> TargetKeys.expanded(value)
                .flatMap(map -> Section.open(map, TargetKeys.ALLOWED))
                .map(section -> TargetKeys.read(Keys.of(section, Optional.empty()), healthCheck, listener))
                .ifPresent(drafts::add));
        if (drafts.size() > 1) {
            refuseConflicts(drafts);
        }
        List<Target> targets = new ArrayList<>();
        Map<Destination, TargetOptions> options = new HashMap<>();
        Set<Destination> optional = new HashSet<>();
        drafts.forEach(draft -> draft.member().ifPresent(member -> {
            targets.add(member.target());
            if (!member.options().equals(TargetOptions.NONE)) {
                options.put(member.target().destination(), member.options());
            }
            if (member.isOptional()) {
                optional.add(member.target().destination());
            }
        }));
        if (targets.size() < values.size()) {
            return Optional.empty();
        }
        Group group = options.isEmpty() ? new Group(targets) : new Group(targets, options);
        return Optional.of(optional.isEmpty() ? group : group.withOptional(optional));
    }

    private static void refuseConflicts(List<Draft> drafts) {
        refuseDuplicates(drafts, draft -> draft.destination().map(Destination::text));
        refuseDuplicates(drafts, draft -> draft.options().name().map(name -> "the name " + name));
        List<Draft> unweighted =
                drafts.stream().filter(draft -> !draft.keys().has("weight")).toList();
        if (unweighted.size() < drafts.size()) {
            unweighted.forEach(draft ->
                    draft.keys().refuse("weight", "is missing; give each target of a group a weight, or none of them"));
        }
    }

    private static void refuseDuplicates(List<Draft> drafts, Function<Draft, Optional<String>> naming) {
        Map<String, Draft> seen = new HashMap<>();
        for (Draft draft : drafts) {
            naming.apply(draft).ifPresent(identity -> {
                Draft earlier = seen.putIfAbsent(identity, draft);
                if (earlier != null) {
                    draft.keys()
                            .refuse(identity + " is in this group twice, first "
                                    + earlier.keys().place());
                }
            });
        }
    }
}
