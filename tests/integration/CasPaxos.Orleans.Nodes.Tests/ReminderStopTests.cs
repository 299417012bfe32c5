using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>When silos stop together, each reads the reminders of those that have left before it.</summary>
public sealed class ReminderStopTests
{
    [Fact]
    public async Task A_stop_during_a_read_of_the_reminders_logs_no_error()
    {
        using var log = new ErrorLog();
        var registers = new SlowReminders(new TestStore.Memory().Connect());
        await using var silo = await TestSilo.StartAsync(new()
        {
            Store = new TestStore.Given(registers),
            Log = log,
            Configure = static builder => builder.UseCasPaxosReminders()
                .Configure<ReminderOptions>(static one => one.RefreshReminderListPeriod = TimeSpan.FromSeconds(1)),
        });
        var table = silo.Get<IReminderTable>();
        await table.ReadRows(0, 1);
        registers.Hangs = true;
        await registers.Asked.Task;
        var other = table.ReadRows(0, 1);

        await silo.DisposeAsync();

        log.RequireNone();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => other);
    }

    private sealed class SlowReminders(IRegisterClient inner) : DelegatingRegisterClient(inner)
    {
        public bool Hangs { get; set; }

        public TaskCompletionSource Asked { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override async Task<RegisterPage> ListAsync(
            ListQuery query, CancellationToken cancellationToken = default)
        {
            if (Hangs && query.Prefix.StartsWith(ReservedKeys.Reminders, StringComparison.Ordinal))
            {
                Asked.TrySetResult();
                await Task.Delay(Timeout.Infinite, cancellationToken);
            }

            return await base.ListAsync(query, cancellationToken);
        }
    }
}
