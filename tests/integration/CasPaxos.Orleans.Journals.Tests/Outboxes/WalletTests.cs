using Bank.Messaging;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;

namespace CasPaxos.Orleans.Journals.Tests.Outboxes;

/// <summary>The sample's outbox and inbox on a real node. Only reminders call a sender after a restart.</summary>
public sealed class WalletTests : IDisposable
{
    private readonly TemporaryFolder _folder = new("caspaxos-wallets-");

    private enum Build
    {
        /// <summary>It knows only version 1.</summary>
        Old,
        WithDowngrade,
        New,
    }

    [Fact]
    public void The_page_shows_this_wallet()
    {
        var code = File.ReadAllText(
            Checkout.PathOf("tests", "integration", "CasPaxos.Orleans.Journals.Tests", "Outboxes", "WalletGrain.cs"));

        Assert.Contains(code.Split("docs/outbox.md.")[1], File.ReadAllText(Checkout.PathOf("docs", "outbox.md")));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Wallets_that_pay_each_other_get_each_payment_once_and_keep_no_reminder()
    {
        await using var silo = await StartAsync(Build.New);

        await Task.WhenAll(Enumerable.Range(0, 30).SelectMany(
            _ => (Task[])[silo.Wallet("ada").PayAsync("bob", 1), silo.Wallet("bob").PayAsync("ada", 100)]));

        await silo.SettleAsync("ada", "bob");
        Assert.Equal((2970, -2970), (await silo.BalanceAsync("ada"), await silo.BalanceAsync("bob")));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_restored_cluster_delivers_the_letters_of_its_backup_and_repeats_no_effect()
    {
        await using (var silo = await StartAsync(Build.New, losesAnswers: true))
        {
            await silo.Wallet("ada").PayAsync("bob", 1);
            await silo.Wallet("ada").PayAsync(Silo.Unreachable, 10);
            await Eventually.HoldsAsync(async () => await silo.BalanceAsync("bob") == 1);
            await silo.Get<CasPaxosAdmin>().BackupAsync(_folder.PathOf("backup"));
        }

        await using var restored = await StartAsync(Build.New, data: "restored");
        await restored.Get<CasPaxosAdmin>().RestoreAsync(new(_folder.PathOf("backup")));

        await restored.SettleAsync("ada");
        Assert.Equal(-11, await restored.BalanceAsync("ada"));
        Assert.Equal((1, 10), (await restored.BalanceAsync("bob"), await restored.BalanceAsync(Silo.Unreachable)));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_rollout_in_two_steps_and_its_rollbacks_lose_no_letter_and_no_id()
    {
        await using (var old = await StartAsync(Build.Old))
        {
            await old.Get<IGrainStorage>().WriteStateAsync(
                "wallet", old.Wallet("ada").GetGrainId(), new GrainState<WalletV1>(new() { Balance = 100 }));
        }

        await using (var first = await StartAsync(Build.WithDowngrade))
        {
            await Assert.ThrowsAnyAsync<OrleansException>(() => first.Wallet("ada").PayAsync("bob", 1));
        }

        await using (var old = await StartAsync(Build.Old))
        {
            Assert.Equal(100, (await old.ReadAsync<WalletV1>("ada")).Balance);
        }

        await using (var second = await StartAsync(Build.New, losesAnswers: true))
        {
            await second.Wallet("ada").PayAsync("bob", 1);
            await second.Wallet("ada").PayAsync(Silo.Unreachable, 10);
            await Eventually.HoldsAsync(async () => await second.BalanceAsync("bob") == 1);
        }

        await using (var first = await StartAsync(Build.WithDowngrade))
        {
            // Bob has version 2, and answers. The other receiver would lose the id, so its letter waits.
            await Eventually.HoldsAsync(async () => first.Log.Messages.Any(line => line.Contains("has got no answer"))
                && (await first.ReadAsync<Wallet>("ada")).Outbox.Waiting is [{ Body.Amount: 10 }]);
            Assert.Equal(0, await first.BalanceAsync(Silo.Unreachable));
        }

        await using (var old = await StartAsync(Build.Old))
        {
            await Assert.ThrowsAsync<InvalidDataException>(() => old.ReadAsync<WalletV1>("ada"));
        }

        await using var last = await StartAsync(Build.New);
        await last.SettleAsync("ada");
        Assert.Equal((89, 1), (await last.BalanceAsync("ada"), await last.BalanceAsync("bob")));
        Assert.Equal(10, await last.BalanceAsync(Silo.Unreachable));
    }

    public void Dispose() => _folder.Dispose();

    private async Task<Silo> StartAsync(Build build, bool losesAnswers = false, string data = "data")
    {
        var log = new RecordingLogger();
        var store = new TestStore.Sqlite(_folder.PathOf(data));
        var spec = new ClusterSpec { Store = store, IsPatient = false, Log = log, Configure = Configure };
        return new(await TestSilo.StartAsync(spec), log);

        void Configure(ISiloBuilder silo)
        {
            silo.Configure<ReminderOptions>(reminders => reminders.MinimumReminderPeriod = TimeSpan.FromSeconds(1))
                .AddIncomingGrainCallFilter(call => losesAnswers ? LoseAnswerAsync(call) : call.Invoke());
            if (build != Build.Old)
            {
                silo.AddCasPaxosStateUpgrade<WalletV1, Wallet>(
                    old => new() { Balance = old.Balance },
                    build == Build.WithDowngrade ? wallet => new() { Balance = wallet.Balance } : null);
            }
        }
    }

    private static async Task LoseAnswerAsync(IIncomingGrainCallContext call)
    {
        var letter = call.MethodName == nameof(IWalletGrain.CreditAsync) ? call.Request.GetArgument(0) : null;
        await (letter is Letter<Credit> { Body.To: Silo.Unreachable } ? Task.CompletedTask : call.Invoke());
        if (letter is not null)
        {
            throw new TimeoutException();
        }
    }

    private sealed record Silo(TestSilo Host, RecordingLogger Log) : IAsyncDisposable
    {
        /// <summary>While answers are lost, letters do not even reach this wallet.</summary>
        public const string Unreachable = "eve";

        public T Get<T>()
            where T : notnull => Host.Services.GetKeyedService<T>("Default") ?? Host.Services.GetRequiredService<T>();

        public IWalletGrain Wallet(string owner) => Get<IGrainFactory>().GetGrain<IWalletGrain>(owner);

        /// <summary>Reads the storage, which activates no grain.</summary>
        public async Task<T> ReadAsync<T>(string owner)
            where T : new()
        {
            var state = new GrainState<T>(new());
            await Get<IGrainStorage>().ReadStateAsync("wallet", Wallet(owner).GetGrainId(), state);
            return state.State!;
        }

        public async Task<long> BalanceAsync(string owner) => (await ReadAsync<Wallet>(owner)).Balance;

        /// <summary>Waits until senders have removed their reminders, and requires that no letter is left.</summary>
        public async Task SettleAsync(params string[] senders)
        {
            foreach (var sender in senders)
            {
                await Eventually.HoldsAsync(
                    async () => await Get<IReminderTable>().ReadRow(Wallet(sender).GetGrainId(), "outbox") is null);
                Assert.True((await ReadAsync<Wallet>(sender)).Outbox is { Waiting: [], Dead: [] });
            }
        }

        public ValueTask DisposeAsync() => Host.DisposeAsync();
    }
}
