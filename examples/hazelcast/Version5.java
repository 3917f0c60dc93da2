import com.hazelcast.config.Config;
import com.hazelcast.core.Hazelcast;
import com.hazelcast.cp.CPSubsystem;
import com.hazelcast.cp.lock.FencedLock;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** The CP subsystem of Hazelcast 5.3, which keeps its objects with Raft. */
public class Version5 extends Server {
    private CPSubsystem cp;

    public static void main(String[] arguments) throws Exception {
        Config config = config();
        config.getCPSubsystemConfig().setCPMemberCount(System.getenv("QUORATE_MEMBERS").split(",").length);
        config.getCPSubsystemConfig().getRaftAlgorithmConfig()
            .setLeaderHeartbeatPeriodInMillis(500)
            .setLeaderElectionTimeoutInMillis(1000);
        Version5 server = new Version5();
        server.cp = Hazelcast.newHazelcastInstance(config).getCPSubsystem();
        server.cp.getCPSubsystemManagementService().awaitUntilDiscoveryCompleted(2, TimeUnit.MINUTES);
        server.serve();
    }

    @Override
    Object perform(String operation, String key, List<Long> numbers) {
        switch (operation) {
            case "read" -> { return cp.getAtomicReference(key).get(); }
            case "write" -> cp.getAtomicReference(key).set(numbers.get(0));
            case "cas" -> {
                Long expected = numbers.size() > 1 ? numbers.get(1) : null;
                return cp.getAtomicReference(key).compareAndSet(expected, numbers.get(0)) ? null : REFUSED;
            }
            case "increment" -> cp.getAtomicLong(key).addAndGet(numbers.get(0));
            case "read_counter" -> { return cp.getAtomicLong(key).get(); }
            case "generate" -> { return cp.getAtomicLong("ids").incrementAndGet(); }
            case "acquire" -> {
                FencedLock lock = cp.getLock(key);
                long fence = lock.isLockedByCurrentThread() ? FencedLock.INVALID_FENCE : lock.tryLockAndGetFence();
                return fence == FencedLock.INVALID_FENCE ? REFUSED : fence;
            }
            case "release" -> cp.getLock(key).unlock();
            default -> throw new IllegalArgumentException(operation);
        }
        return null;
    }
}
