package io.weir.config.keys;

import io.weir.config.edn.Edn;
import io.weir.config.keys.TargetKeys.Draft;
import io.weir.config.keys.TargetKeys.Member;
import io.weir.config.schema.JsonSchema;
import io.weir.config.schema.Keys;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Value;
import io.weir.model.Destination;
import io.weir.model.Group;
import io.weir.model.HealthCheck;
import io.weir.model.Listen;
import io.weir.model.MappedList;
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

    /** For output only. Do not parse with this instance, because it lacks the proxy's defaults. */
    public static final GroupKind ANY = new GroupKind(HealthCheck.DEFAULT, Optional.empty());

    private static final Function<Member, Map<String, Object>> WRITER = TargetKeys.STRUCTURE::write;

    private final TargetKeys parser;

    /** Creates the parser for the target lists of one proxy. {@code listen} is empty if the listener is unknown. */
    public GroupKind(HealthCheck healthDefaults, Optional<Listen> listen) {
        this.parser = new TargetKeys(healthDefaults, listen);
    }

    @Override
    public Optional<Group> read(Value value) {
        if (!(value.edn() instanceof Edn.Vector vector)) {
            return build(List.of(value));
        }
        int count = vector.items().size();
        if (count == 0 || count > Group.MAX_TARGETS) {
            return value.refuse("found " + count + " targets; a group has 1 to " + Group.MAX_TARGETS + " targets");
        }
        return value.items(TargetKeys.HINT).flatMap(this::build);
    }

    @Override
    public List<Map<String, Object>> write(Group group) {
        List<Member> members = new ArrayList<>(group.targets().size());
        Set<Destination> optional = group.optional();
        for (Target target : group.targets()) {
            boolean isOptional = !optional.isEmpty() && optional.contains(target.destination());
            members.add(new Member(target, group.options(target), isOptional));
        }
        return MappedList.of(members, WRITER);
    }

    @Override
    public Map<String, Object> schema() {
        return JsonSchema.reference("Targets");
    }

    public static Map<String, Object> definition() {
        Map<String, Object> single = Map.of("oneOf", List.of(JsonSchema.type("string"), TargetKeys.STRUCTURE.schema()));
        Map<String, Object> array =
                JsonSchema.type("array", "items", single, "minItems", 1, "maxItems", Group.MAX_TARGETS);
        String description = "One target or several, each as an object or as a string such as 10.0.0.1:8080";
        return JsonSchema.ordered("oneOf", List.of(single, array), "description", description);
    }

    private Optional<Group> build(List<Value> values) {
        List<Draft> drafts = new ArrayList<>();
        for (Value value : values) {
            Optional<Keys<Member>> keys =
                    TargetKeys.expand(value).flatMap(map -> Keys.open(map, TargetKeys.HINT, Optional.empty()));
            if (keys.isPresent()) {
                drafts.add(parser.read(keys.get()));
            }
        }
        if (drafts.size() > 1) {
            refuseConflicts(drafts);
        }
        List<Target> targets = new ArrayList<>();
        Map<Destination, TargetOptions> options = new HashMap<>();
        Set<Destination> optional = new HashSet<>();
        for (Draft draft : drafts) {
            Member member = draft.member().orElse(null);
            if (member == null) {
                return Optional.empty();
            }
            targets.add(member.target());
            if (!member.options().equals(TargetOptions.NONE)) {
                options.put(member.target().destination(), member.options());
            }
            if (member.isOptional()) {
                optional.add(member.target().destination());
            }
        }
        if (targets.size() < values.size()) {
            return Optional.empty();
        }
        Group group = options.isEmpty() ? new Group(targets) : new Group(targets, options);
        return Optional.of(optional.isEmpty() ? group : group.withOptional(optional));
    }

    private static void refuseConflicts(List<Draft> drafts) {
        refuseDuplicates(drafts, draft -> draft.destination().map(GroupKind::identity));
        refuseDuplicates(drafts, draft -> draft.options().name().map(name -> "the name " + name));
        List<Draft> unweighted = new ArrayList<>(drafts);
        unweighted.removeIf(draft -> draft.keys().has("weight"));
        if (unweighted.size() < drafts.size()) {
            unweighted.forEach(draft ->
                    draft.keys().refuse("weight", "is missing; give each target of a group a weight, or none of them"));
        }
    }

    /** Returns a key for detecting duplicate targets. Avoids formatting IP addresses, which is slow. */
    private static Object identity(Destination destination) {
        return destination instanceof Destination.Fixed fixed ? fixed.endpoint() : destination.text();
    }

    private static void refuseDuplicates(List<Draft> drafts, Function<Draft, Optional<?>> keyOf) {
        Map<Object, Draft> seen = new HashMap<>();
        for (Draft draft : drafts) {
            Optional<?> identity = keyOf.apply(draft);
            Draft earlier = identity.isPresent() ? seen.putIfAbsent(identity.get(), draft) : null;
            if (earlier != null) {
                String first = earlier.keys().location();
                draft.keys().refuse(identity.get() + " is in this group twice, first " + first);
            }
        }
    }
}
