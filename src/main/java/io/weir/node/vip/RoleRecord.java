package io.weir.node.vip;

import io.weir.linux.files.OwnFiles;
import io.weir.policy.VipRole;
import io.weir.policy.VipRole.Told;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The VRRP roles in a file. Each line has the time since when, the role, and the VRRP instance. */
final class RoleRecord {

    /** Far more than {@link VipRoles} keeps. */
    private static final int MAX_BYTES = 1 << 20;

    private static final Pattern LINE = Pattern.compile("([0-9]{1,18}) ([A-Z]+) (.+)");

    private final Path file;

    RoleRecord(Path file) {
        this.file = file;
    }

    void write(Map<String, VipRole> roles) throws IOException {
        List<String> lines = roles.entrySet().stream()
                .map(entry -> entry.getValue().since() + " " + reported(entry.getValue()) + " " + entry.getKey())
                .toList();
        OwnFiles.replace(file, lines, OwnFiles.FOR_ALL);
    }

    /** Reads the roles. A missing file and lines that cannot be read count as none. */
    Map<String, VipRole> read() {
        Map<String, VipRole> roles = new HashMap<>();
        try {
            for (String text : OwnFiles.read(file, MAX_BYTES).split("\n")) {
                Matcher line = LINE.matcher(text);
                if (line.matches()) {
                    Optional<Told> reported = Told.of(line.group(2));
                    reported.ifPresent(
                            word -> roles.put(line.group(3), VipRole.first(word, Long.parseLong(line.group(1)))));
                }
            }
        } catch (IOException none) {
            return Map.of();
        }
        return roles;
    }

    private static Told reported(VipRole role) {
        return switch (role) {
            case VipRole.Master _ -> Told.MASTER;
            case VipRole.Backup _ -> Told.BACKUP;
            case VipRole.Fault _ -> Told.FAULT;
            case VipRole.Stopped _ -> Told.STOP;
        };
    }
}
