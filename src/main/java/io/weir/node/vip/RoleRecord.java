package io.weir.node.vip;

import io.weir.linux.files.LineFile;
import io.weir.policy.VipRole;
import io.weir.policy.VipRole.Told;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Stores the VRRP roles in a file. Each line has the time of the last change, the role and the VRRP instance. */
record RoleRecord(LineFile file) {

    private static final Pattern LINE = Pattern.compile("([0-9]{1,18}) ([A-Z]+) (.+)");

    void write(Map<String, VipRole> roles) {
        List<String> lines = roles.entrySet().stream()
                .map(entry -> entry.getValue().since() + " " + reported(entry.getValue()) + " " + entry.getKey())
                .toList();
        file.tryWrite(lines, "the VRRP roles are not kept for the next start");
    }

    /** Reads the roles. A missing file counts as empty, and malformed lines are skipped. */
    Map<String, VipRole> read() {
        Map<String, VipRole> roles = new HashMap<>();
        for (String text : file.text().split("\n")) {
            Matcher line = LINE.matcher(text);
            if (line.matches()) {
                Optional<Told> reported = Told.of(line.group(2));
                reported.ifPresent(
                        word -> roles.put(line.group(3), VipRole.first(word, Long.parseLong(line.group(1)))));
            }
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
