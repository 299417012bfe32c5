using System.Text;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using Orleans.Transactions;

namespace CasPaxos.Orleans.GrainStorage.Tests.Versioning;

/// <summary>The record of a transactional state has the version of the states in it.</summary>
public sealed class TransactionalVersionTests
{
    private readonly RegisterClient _registers = new MemoryCluster().Client();
    private readonly GrainId _grain = Storages.NewGrain();

    [Fact]
    public async Task The_committed_and_all_prepared_states_pass_the_whole_chain()
    {
        await WriteAsync(
            Build.Plain, RecordOf<Parcel>(new() { Weight = 1 }, new() { Weight = 2 }, new() { Weight = 3 }));

        var read = await RewriteAsync<ParcelV3>(Build.Writer);

        Assert.Equal((1_000_000L, 7L), (read.CommittedState.Weight, read.CommittedSequenceId));
        Assert.Equal(
            [(8, "8", 2_000_000), (9, "9", 3_000_000)],
            read.PendingStates.Select(static one => (one.SequenceId, one.TransactionId, one.State.Weight)));
        Assert.Equal((DateTime.UnixEpoch, 3), (read.Metadata.TimeStamp, await ReadVersionAsync()));
        var refusal = await Assert.ThrowsAsync<InvalidDataException>(() => RewriteAsync<Parcel>(Build.Plain));
        Assert.Matches(@"has version 3, .* only version 1 \(Parcel\)", refusal.Message);
    }

    [Fact]
    public async Task A_build_with_a_downgrade_stores_the_bytes_of_the_build_before()
    {
        await WriteAsync(Build.Plain, RecordOf<Parcel>(new() { Weight = 1 }, new Parcel { Weight = 2 }));
        var before = await StateVersionTests.ReadStoredAsync(_registers, _grain);

        Assert.Equal(2000, (await RewriteAsync<ParcelV2>(Build.Reader)).PendingStates[0].State.Weight);

        Assert.Equal(before, await StateVersionTests.ReadStoredAsync(_registers, _grain));
    }

    [Fact]
    public async Task A_downgrade_that_would_lose_a_member_of_a_prepared_state_stores_nothing()
    {
        var record = RecordOf<ParcelV2>(new() { Weight = 1000 }, new ParcelV2 { Weight = 2000, Note = "new" });

        var loss = await Assert.ThrowsAsync<ArgumentException>(() => WriteAsync(Build.Reader, record));

        Assert.Contains("ParcelV2.Note", loss.Message, StringComparison.Ordinal);
        Assert.Empty(await StateVersionTests.ReadStoredAsync(_registers, _grain));
    }

    [Fact]
    public async Task The_functions_never_see_the_state_of_a_grain_that_has_not_committed_yet()
    {
        var build = new Build(static services => services.AddCasPaxosStateUpgrade<Parcel, ParcelV2>(
            static old => new() { Weight = 6000 / old.Weight }, static next => new() { Weight = 6000 / next.Weight }));
        var first = RecordOf(new ParcelV2(), new ParcelV2 { Weight = 2000 });
        first.CommittedSequenceId = 0;

        await WriteAsync(build, first);
        var read = await RewriteAsync<ParcelV2>(build);

        Assert.Equal((0, 2000), (read.CommittedState.Weight, read.PendingStates[0].State.Weight));
        Assert.Equal(1, await ReadVersionAsync());
    }

    [Fact]
    public async Task A_downgrade_may_copy_an_immutable_object_that_the_states_of_a_record_share()
    {
        var build = new Build(static services => services.AddCasPaxosStateUpgrade<Parcel, LabelledParcel>(
            static old => new() { Label = new() { Weight = old.Weight } },
            static next => new() { Weight = next.Label.Weight }));
        var shared = new ParcelLabel { Weight = 3 }; // Orleans does not copy it for a transaction.

        await WriteAsync(build, RecordOf(new() { Label = shared }, new LabelledParcel { Label = shared }));

        Assert.Equal(3, (await RewriteAsync<Parcel>(Build.Plain)).PendingStates[0].State.Weight);
    }

    [Fact]
    public async Task A_renamed_class_shares_its_records_with_the_former_one()
    {
        await WriteAsync(Build.Plain, RecordOf<Parcel>(new() { Weight = 1 }, new Parcel { Weight = 2 }));

        Assert.Equal(2, (await RewriteAsync<RenamedParcel>(Build.Plain)).PendingStates[0].State.Weight);
        Assert.Equal(1, (await RewriteAsync<Parcel>(Build.Plain)).CommittedState.Weight);
    }

    [Fact]
    public async Task A_class_of_version_1_is_written_under_its_stored_name_from_the_start()
    {
        await WriteAsync(Build.Plain, RecordOf(new LaterParcel()));

        var stored = await StateVersionTests.ReadStoredAsync(_registers, _grain);

        var json = Encoding.UTF8.GetString(GrainStateRecord.Parse(new("k"), stored).Payload.Span);
        Assert.Contains("Former.Parcel", json, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_downgrade_writes_the_stored_name_from_the_start()
    {
        var build = new Build(static services => services.AddCasPaxosStateUpgrade<FormerParcel, ParcelV2>(
            static old => new() { Weight = old.Weight }, static next => new() { Weight = next.Weight }));

        await WriteAsync(build, RecordOf(new ParcelV2 { Weight = 3 }));

        Assert.Equal(3, (await RewriteAsync<Parcel>(Build.Plain)).CommittedState.Weight);
    }

    private static TransactionalStateRecord<T> RecordOf<T>(T committed, params T[] prepared)
        where T : class, new()
    {
        var record = new TransactionalStateRecord<T> { CommittedState = committed, CommittedSequenceId = 7 };
        record.Metadata.TimeStamp = DateTime.UnixEpoch;
        foreach (var (index, state) in prepared.Index())
        {
            record.PendingStates.Add(new() { SequenceId = 8 + index, TransactionId = $"{8 + index}", State = state });
        }

        return record;
    }

    private async Task<int> ReadVersionAsync() =>
        GrainStateRecord.Parse(new("k"), await StateVersionTests.ReadStoredAsync(_registers, _grain)).Version;

    private Task WriteAsync<T>(Build build, T record) =>
        build.Open(_registers).WriteStateAsync("s", _grain, new GrainState<T>(record));

    private async Task<TransactionalStateRecord<T>> RewriteAsync<T>(Build build)
        where T : class, new()
    {
        var (storage, state) = (build.Open(_registers), new GrainState<TransactionalStateRecord<T>>());
        await storage.ReadStateAsync("s", _grain, state);
        await storage.WriteStateAsync("s", _grain, state);
        return state.State!;
    }
}

[GenerateSerializer]
[StateVersion(2)]
internal sealed class LabelledParcel
{
    [Id(0)]
    public ParcelLabel Label { get; set; } = new();
}

[GenerateSerializer]
[Immutable]
internal sealed class ParcelLabel
{
    [Id(0)]
    public long Weight { get; set; }
}

[GenerateSerializer]
[StateVersion(1, StoredName = "Former.Parcel")]
internal sealed class LaterParcel;

[GenerateSerializer]
[StateVersion(1, StoredName = "CasPaxos.Orleans.GrainStorage.Tests.Versioning.Parcel")]
internal sealed class FormerParcel
{
    [Id(0)]
    public long Weight { get; set; }
}
