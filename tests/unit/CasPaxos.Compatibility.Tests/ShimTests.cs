using System.Diagnostics.Metrics;
using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Erasing;
using CasPaxos.Orleans;
using CasPaxos.Proposers;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing.Clocks;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;

namespace CasPaxos.Compatibility.Tests;

/// <summary>The former members do what they did.</summary>
public sealed class ShimTests
{
    private static readonly RegisterKey Key = new("key");
    private static readonly ETag Tag = new(Guid.NewGuid(), Version: 7);
    private static readonly OperationId Id = new(Guid.NewGuid());

    public static TheoryData<object> Records =>
    [
        new Outcome.Unknown(Id, Tag, "lost"),
        new Change.Delete(Tag),
        new SlotStatus("down", Epoch: 2, VersionFloor: 3),
        new SlotStatusInfo(1, "down", 2, "floor", 3, 4, null!),
    ];

    [Fact]
    public async Task A_retry_with_the_former_constructor_is_not_applied_twice()
    {
        var client = Client();
        await client.IncrementAsync(Key);
        var before = ((Outcome.Applied)await client.GetAsync(Key)).ETag;
        var first = new Operation(Id, new Change.Increment(1), Guid.NewGuid());
        await client.ExecuteAsync(Key, first, timeout: null);
        var unknown = new Outcome.Unknown(Id, Since: before, "The answer was lost.");

        var again = await client.ExecuteAsync(Key, new(Id, first.Change, Guid.NewGuid(), unknown.Since), timeout: null);

        Assert.True(again is Outcome.Applied { Recovered: true });
        Assert.Equal(2, (await client.Register<int>(Key).ReadAsync()).Value);
    }

    [Fact]
    public void The_former_names_of_positions_read_and_write_the_present_ones()
    {
        var first = new Operation(Id, new Change.Read(), Guid.NewGuid(), KnownSince: Tag);
        var retry = first with { RetrySince = Tag, KnownSince = null };

        Assert.Equal((null, Tag, Tag), (first.RetryPosition, first.FirstPosition, first.KnownSince));
        Assert.Equal((Tag, null, Tag), (retry.RetryPosition, retry.FirstPosition, retry.RetrySince));
    }

    [Fact]
    public async Task A_single_erasure_keeps_a_tombstone_for_its_age()
    {
        var (time, acceptor) = (new ManualClock(DateTimeOffset.UtcNow), new MemoryAcceptor());
        var age = TimeSpan.FromHours(1);
        var client = Client(acceptor, time);
        await client.IncrementAsync(Key);
        Assert.Equal(ErasureResult.Live, await client.EraseAsync(Key, age));
        await client.ExecuteAsync(Key, new Change.Delete(null, At: 0));
        Assert.Equal(ErasureResult.TooYoung, await client.EraseAsync(Key, age));

        // A second tombstone does not inherit the age of the first.
        time.Advance(age);
        await client.IncrementAsync(Key);
        await client.DeleteAsync(Key);
        Assert.Equal(ErasureResult.TooYoung, await client.EraseAsync(Key, age));
        time.Advance(age);

        Assert.Equal(ErasureResult.Erased, await client.EraseAsync(Key, age));
        Assert.Equal(0, acceptor.Count);
        Assert.Equal(ErasureResult.Erased, await client.EraseAsync(new RegisterKey("never written"), age));
    }

    [Fact]
    public async Task An_acceptor_in_memory_serves_a_configuration_of_a_later_epoch()
    {
        Assert.Empty((await Client(epoch: 5).ListAsync("")).Registers);
        Assert.IsType<Outcome.Applied>(await Client(epoch: 5).IncrementAsync(Key));
    }

    [Fact]
    public void Patience_sets_the_straggler_timeout_in_code_and_in_configuration()
    {
        var bound = new ConfigurationBuilder().AddCommandLine(["--Proposer:Patience=00:00:02"]).Build()
            .Get<RegisterClientOptions>()!;
        var present = new ConfigurationBuilder().AddCommandLine(["--Proposer:StragglerTimeout=00:00:03"]).Build()
            .Get<RegisterClientOptions>()!;

        Assert.Equal(1, new ProposerSettings { Patience = TimeSpan.FromSeconds(1) }.StragglerTimeout.TotalSeconds);
        Assert.Equal(TimeSpan.FromSeconds(2), bound.Proposer.StragglerTimeout);
        Assert.Equal(TimeSpan.FromSeconds(3), present.Proposer.StragglerTimeout);
        Assert.Equal(TimeSpan.FromMilliseconds(15), ProposerSettings.Default.StragglerTimeout);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_accept_that_was_delivered_twice_and_then_refused_is_applied_once(bool deliveredOnce)
    {
        var settings = new ProposerSettings { DeliveredOnce = deliveredOnce };
        var client = Client(new RefusingAcceptor(), options: new() { Proposer = settings });
        var setbacks = 0L;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, own) =>
        {
            if (instrument is { Meter.Name: "CasPaxos", Name: "caspaxos.setbacks" })
            {
                own.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((_, count, _, _) => Interlocked.Add(ref setbacks, count));
        listener.Start();

        await client.IncrementAsync(Key);

        Assert.Equal(1, (await client.Register<int>(Key).ReadAsync()).Value);
        Assert.NotEqual(0, Interlocked.Read(ref setbacks));
    }

    [Fact]
    public async Task A_client_that_lists_only_by_prefix_serves_both_ways_to_list()
    {
        var inner = Client();
        await inner.IncrementAsync(new RegisterKey("a/1"));
        await inner.IncrementAsync(new RegisterKey("a/2"));
        await inner.IncrementAsync(new RegisterKey("b/1"));
        IRegisterClient client = new FormerClient(inner);

        var page = await client.ListAsync("a/", after: new RegisterKey("a/1"));

        Assert.Equal(["a/2"], page.Registers.Select(register => register.Key.Text));
        Assert.Equal(2, await client.ListAllAsync("a/").CountAsync());
        await Assert.ThrowsAsync<NotSupportedException>(
            () => client.ListAsync(new ListQuery("") { WithValues = true }));
    }

    [Fact]
    public void The_former_base_of_the_options_sets_them_and_lists_are_bound_once()
    {
        var options = new CasPaxosReminderOptions();
        new ConfigurationBuilder().AddCommandLine(["--ConnectionStrings:0=Host=a"]).Build().Bind(options);

        ((PassiveDatabasesOptions)options).ConnectionsMax = 9;

        Assert.Equal(["Host=a"], options.ConnectionStrings);
        Assert.Equal(9, options.ConnectionsMax);
    }

    [Theory]
    [MemberData(nameof(Records), DisableDiscoveryEnumeration = true)]
    public void A_record_with_a_second_constructor_is_still_read_from_JSON(object record)
    {
        var type = record.GetType();
        var json = System.Text.Json.JsonSerializer.Serialize(record, type);
        var jsonNet = Newtonsoft.Json.JsonConvert.SerializeObject(record);

        Assert.Equal(record, System.Text.Json.JsonSerializer.Deserialize(json, type));
        Assert.Equal(record, Newtonsoft.Json.JsonConvert.DeserializeObject(jsonNet, type));
    }

    /// <summary>Orleans lays out a record by the constructor that it finds first.</summary>
    [Fact]
    public void The_status_of_a_slot_has_the_bytes_of_5e1264c()
    {
        using var services = new ServiceCollection()
            .AddSerializer(builder => builder.AddAssembly(typeof(SlotStatusInfo).Assembly))
            .BuildServiceProvider();
        var serializer = services.GetRequiredService<Serializer>();
        var released = Convert.FromHexString("20E800054109646F776E0109410B666C6F6F72010D0111C101C101C101E0");
        var status = new SlotStatusInfo(1, "down", 2, "floor", 3, 4, null!);

        var written = serializer.SerializeToArray(status);

        // Later versions may add optional fields before the last byte, which ends the record.
        Assert.Equal(released[..^1], written[..(released.Length - 1)]);
        Assert.Equal(status, serializer.Deserialize<SlotStatusInfo>(released));
    }

    private static RegisterClient Client(
        IAcceptor? acceptor = null, TimeProvider? time = null, RegisterClientOptions? options = null, long epoch = 1) =>
        new(Configuration.Majority(Guid.NewGuid(), epoch, [Guid.NewGuid()]),
            [acceptor ?? new MemoryAcceptor()], null, options, time);

    /// <summary>
    /// Written for b524865: it has no ConfigureAsync. It accepts the first accept, but answers with the refusal that a
    /// second copy gets after another proposer has come between.
    /// </summary>
    private sealed class RefusingAcceptor : IAcceptor
    {
        private readonly MemoryAcceptor _inner = new();
        private bool _hasRefused;

        public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
        {
            var replies = await _inner.AskAsync(batch, cancellationToken);
            if (_hasRefused || batch is not [{ Request: AcceptorRequest.Accept accept }])
            {
                return replies;
            }

            _hasRefused = true;
            return [new AcceptorReply.Refused(new Ballot(accept.Next.Counter + 1, new ProposerId(Guid.NewGuid())))];
        }

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
            _inner.ScanAsync(request, cancellationToken);
    }

    /// <summary>Written for b524865: it knows no ListQuery.</summary>
    private sealed class FormerClient(IRegisterClient inner) : IRegisterClient
    {
        public TimeProvider Time => inner.Time;

        public Task<Outcome> ExecuteAsync(
            RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
            inner.ExecuteAsync(key, operation, timeout, cancellationToken);

        public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
            inner.ReadPossiblyStaleAsync(key, cancellationToken);

        public Task<RegisterPage> ListAsync(
            string prefix, RegisterKey? after, int limit, CancellationToken cancellationToken) =>
            inner.ListAsync(prefix, after, limit, cancellationToken);

        public Exception ToException(RegisterKey key, Outcome outcome) => inner.ToException(key, outcome);
    }
}
