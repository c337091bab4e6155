package io.weir.dataplane.abi;

import io.weir.linux.bpf.Btf;
import java.util.List;

/** The names and compiled declarations of the maps in {@code bpf/abi/}. A map's pin has the same name as the map. */
public final class MapShape {

    public static final String FLOWS = "flows";
    public static final String TOTALS = "totals";
    public static final String PORT_INDEX = "port_index";
    public static final String SOURCES = "sources";
    public static final String EXPIRY = "expiry_state";
    public static final String DIRECT_CONNECTIONS = "direct_connections";
    public static final String CHECKS = "checks";
    public static final String FRAGMENTS = "fragments";
    public static final String SERVICES = "services";
    public static final String RANGES = "ranges";
    public static final String ROUTES = "routes";
    public static final String SNI_ROUTES = "sni_routes";
    public static final String HELLO_COUNTS = "hello_counts";
    public static final String GROUPS = "groups";
    public static final String SLOTS = "slots";
    public static final String MEMBERS = "members";
    public static final String TARGETS = "targets";
    public static final String TARGET_INDICES = "target_indices";
    public static final String PORTS = "ports";
    public static final String LINKS = "links";
    public static final String ACCESS_LISTS = "access_lists";
    public static final String PROXY_OPTIONS = "proxy_options";
    public static final String LOADS = "loads";
    public static final String TURNS = "turns";
    public static final String PERSISTENCE = "persistence";
    public static final String FIRST_CHOICES = "first_choices";
    public static final String SAVED_SYNS = "saved_syns";
    public static final String LOCAL_MACS = "local_macs";
    public static final String OWN_ADDRESSES = "own_addresses";
    public static final String ANNOUNCEMENTS = "announcements";
    public static final String SERVER_MACS = "server_macs";
    public static final String TARGET_HOSTS = "target_hosts";
    public static final String RETIRING_LINKS = "retiring_links";
    public static final String CLIENT_LINKS = "client_links";
    public static final String INVITATIONS = "invitations";
    public static final String SETTINGS = "settings";
    public static final String VERDICTS = "verdicts";
    public static final String CLIENT_HOPS = "client_hops";
    public static final String TARGET_COUNTERS = "target_counters";
    public static final String SCRATCH = "scratch";
    public static final String WAITING_LINES = "waiting_lines";
    public static final String ANSWERS = "answers";
    public static final String ID_GENERATOR = "id_generator";
    public static final String CONNECTIONS = "connections";
    public static final String ZERO_COUNTS = "zero_counts";
    public static final String SOURCE_LIMITS = "source_limits";
    public static final String TARGET_LIMITS = "target_limits";
    public static final String SHADOW_STATE = "shadow_state";
    public static final String SHADOW_OWNERS = "shadow_owners";
    public static final String FLOW_ORDERS = "flow_orders";
    public static final String ORDER_SCRATCH = "order_scratch";
    public static final String EVENTS = "events";
    public static final String EVENTS_LOST = "events_lost";
    public static final String FAILURE_COUNTS = "failure_counts";
    public static final String FAILURE_MARKS = "failure_marks";
    public static final String BUDGETS = "budgets";
    public static final String OMITTED = "omitted";
    public static final String FAILURES = "failures";
    public static final String TRACES = "traces";
    public static final String TRACINGS = "tracings";
    public static final String TRACE_FILTERS = "trace_filters";
    public static final String QUESTIONS = "questions";
    public static final String EXPLAIN_SCRATCH = "explain_scratch";
    public static final String EXPIRY_SCRATCH = "expiry_scratch";
    public static final String HELLO_PROGRAM = "hello_program";
    public static final String HELLO_STATE = "hello_state";
    public static final String HELLO_SETS = "hello_sets";
    public static final String HELLOS = "hellos";
    public static final String ROUTE_MARKS = "route_marks";
    public static final String TARGET_OPTIONS = "target_options";
    public static final String HELLO_SCRATCH = "hello_scratch";

    /** The maps that exist only if SNI routes are used. They are declared in bpf/abi/hello_maps.h. */
    static final List<String> OF_HELLOS = List.of(HELLO_SETS, HELLOS, ROUTE_MARKS, TARGET_OPTIONS, HELLO_SCRATCH);

    public static final List<Btf.MapDeclaration> ALL = Abi.TYPES.maps().stream()
            .filter(map -> !OF_HELLOS.contains(map.name()))
            .toList();

    private MapShape() {}
}
