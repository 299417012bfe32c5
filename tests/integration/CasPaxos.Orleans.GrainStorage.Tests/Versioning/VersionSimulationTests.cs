using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Simulation;
using Orleans.Storage;
using Xunit.Sdk;

namespace CasPaxos.Orleans.GrainStorage.Tests.Versioning;

/// <summary>Six builds use one grain in a random order. A model says what each must read, store or refuse.</summary>
public sealed class VersionSimulationTests
{
    private static readonly Mutant[] All =
    [
        new(
            "version-reads-newer",
            "A state of a later version is read as the class of this build.",
            new Patch("StateCodec.cs", "record.Version != own.Version", "record.Version < own.Version")),
        new(
            "version-falls",
            "A build with a downgrade lowers the version of a stored state.",
            new Patch("StateVersions.cs", ".Version >= stored", ".Version >= 0")),
        new(
            "version-trusts-downgrade",
            "A downgraded state is not compared.",
            new Patch("StateCodec.cs", "StateGraph.FindDifference(state, back) is null", "back is not null")),
        new(
            "version-accepts-migrated",
            "An activation may write a state that a build with another class has read.",
            new Patch("VersionedETag.cs", "return held;", "return held?.Split(';')[0];")),
    ];

    public static TheoryData<string> Mutants => [.. All.Select(static one => one.Name)];

    [Fact]
    public Task No_order_of_builds_loses_or_misreads_a_state() => RunAsync(typeof(CasPaxosGrainStorage));

    [Theory]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    [MemberData(nameof(Mutants))]
    public async Task The_mutant_is_caught(string name)
    {
        var broken = MutantCompiler.Build(All.Single(one => one.Name == name), typeof(CasPaxosGrainStorage));

        await Assert.ThrowsAsync<FailException>(() => RunAsync(broken));
    }

    private static async Task RunAsync(Type storage)
    {
        var registers = new MemoryCluster().Client();
        for (var seed = 0; seed < 60; seed++)
        {
            try
            {
                await new Run(new Random(seed), registers, storage).GoAsync();
            }
            catch (XunitException violation)
            {
                Assert.Fail($"Seed {seed}: {violation}");
            }
        }
    }

    private sealed class Run(Random random, IRegisterClient registers, Type storageClass)
    {
        private readonly GrainId _grain = Storages.NewGrain();
        private (long Grams, string? Note) _content;
        private int _stored; // 0 while there is no state.
        private (Type? Class, string? ETag) _last;

        public async Task GoAsync()
        {
            for (var step = 0; step < 12; step++)
            {
                await (random.Next(Math.Min(6, 2 + (step / 2))) switch
                {
                    0 => ActivateAsync<Parcel>(Build.Plain, reads: [1], writes: 1),
                    1 => ActivateAsync<ParcelV2>(Build.Reader, reads: [1, 2], writes: 1),
                    2 => ActivateAsync<ParcelV2>(Build.Writer, reads: [1, 2], writes: 2),
                    3 => ActivateAsync<ParcelV2>(Build.Plain, reads: [2], writes: 2),
                    4 => ActivateAsync<ParcelV3>(Build.LateReader, reads: [2, 3], writes: 2),
                    _ => ActivateAsync<ParcelV3>(Build.Writer, reads: [1, 2, 3], writes: 3),
                });
                var found = await StateVersionTests.ReadStoredAsync(registers, _grain);
                var record = found is [] ? new(Cleared: true, null, default) : GrainStateRecord.Parse(new("k"), found);
                Assert.Equal(_stored, record.Cleared ? 0 : record.Version);
            }
        }

        private async Task ActivateAsync<T>(Build build, int[] reads, int writes)
            where T : IParcel, new()
        {
            var storage = build.Open(registers, (StateSerializer)random.Next(2), storageClass);
            if (_last.ETag is not null && _last.Class != typeof(T))
            {
                await CannotChangeAsync(storage, new GrainState<T>(new(), _last.ETag)); // Orleans has migrated it.
            }

            var state = new GrainState<T>(new());
            if (_stored > 0 && !reads.Contains(_stored))
            {
                await Assert.ThrowsAsync<InvalidDataException>(() => storage.ReadStateAsync("s", _grain, state));
                await CannotChangeAsync(storage, state);
                return;
            }

            await storage.ReadStateAsync("s", _grain, state);
            Assert.Equal(_content, state.State!.Tell());
            for (var changes = random.Next(3); changes > 0; changes--)
            {
                await ChangeAsync(storage, state, Math.Max(writes, _stored));
            }

            _last = (typeof(T), state.ETag);
        }

        private async Task ChangeAsync<T>(IGrainStorage storage, GrainState<T> state, int version)
            where T : IParcel
        {
            state.State!.Fill(random.Next(1, 1_000_000), random.Next(3) == 0 ? $"note {random.Next()}" : null);
            if (random.Next(8) == 0)
            {
                await storage.ClearStateAsync("s", _grain, state);
                (_content, _stored) = (default, 0);
            }
            else if (version == 1 && state.State.Tell().Note is not null)
            {
                var loss = await Assert.ThrowsAsync<ArgumentException>(
                    () => storage.WriteStateAsync("s", _grain, state));
                Assert.Contains("ParcelV2.Note", loss.Message, StringComparison.Ordinal);
            }
            else
            {
                Assert.Null(await Record.ExceptionAsync(() => storage.WriteStateAsync("s", _grain, state)));
                (_content, _stored) = (state.State.Tell(), version);
            }
        }

        private async Task CannotChangeAsync<T>(IGrainStorage storage, GrainState<T> state)
        {
            await Assert.ThrowsAsync<InconsistentStateException>(() => storage.WriteStateAsync("s", _grain, state));
            await Assert.ThrowsAsync<InconsistentStateException>(() => storage.ClearStateAsync("s", _grain, state));
        }
    }
}
