using CasPaxos.Registers;
using static CasPaxos.Logs.Tests.Logs.MemoryLogs;

namespace CasPaxos.Logs.Tests.Logs;

public sealed class DecoratorTests
{
    [Fact]
    public async Task A_log_with_parts_works_through_decorators_which_see_its_changes()
    {
        var (logs, large) = (new MemoryLogs(), new string('x', 300_000));
        var counting = new Counting(new Counting(logs.Registers));

        await new LogClient(counting).GetLog("log").AppendAsync(Batch(large));

        Assert.Equal([large], await TextsAsync(logs.Open()));
        Assert.NotEqual(0, counting.Changes);
    }

    [Fact]
    public void A_decorator_does_not_hide_a_fencing_token()
    {
        var fenced = new MemoryLogs().Registers.WithToken(FencingToken.Parse("1@lock"));

        Assert.Throws<ArgumentException>(() => new LogClient(new Counting(fenced)));
    }

    private sealed class Counting(IRegisterClient inner) : DelegatingRegisterClient(inner)
    {
        public int Changes { get; private set; }

        public override Task<Outcome> ExecuteAsync(
            RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
        {
            Changes += operation.Change.IsRead ? 0 : 1;
            return base.ExecuteAsync(key, operation, timeout, cancellationToken);
        }
    }
}
