using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Proposers;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Registers.Tests;

/// <summary>On cold disks, a long line of cold registers starves no other (rule 24).</summary>
/// <remarks>
/// These tests drive the admission on one thread. Behind a client, the thread pool would decide which of the admitted
/// attempts reaches a store first.
/// </remarks>
public sealed class ColdAdmissionTests
{
    [Fact]
    public void A_register_in_use_passes_the_line()
    {
        var line = new Line(coldRegisters: 50);

        line.Wait("active", recordBytes: 1);

        Assert.InRange(line.AdmitAll().IndexOf("active"), 0, 7);
    }

    [Fact]
    public void Registers_in_use_get_only_every_eighth_turn_from_those_that_came_earlier()
    {
        var line = new Line(coldRegisters: 50);

        for (var i = 0; i < 50; i++)
        {
            line.Wait($"active/{i}", recordBytes: 1);
        }

        Assert.Equal(5, line.AdmitAll().Take(40).Count(static key => key[0] == 'a'));
    }

    [Fact]
    public void A_caller_who_has_waited_in_vain_passes_the_line_with_the_next_try()
    {
        var line = new Line(coldRegisters: 50);
        var impatient = line.Wait("impatient");

        line.Admission.Leave(impatient, recordBytes: null);
        Assert.False(line.Admission.Enter(impatient, again: false, recordBytes: null, changeBytes: 1));

        Assert.InRange(line.AdmitAll().IndexOf("impatient"), 0, 7);
    }

    [Fact]
    public void A_register_of_the_cluster_passes_the_line()
    {
        var line = new Line(coldRegisters: 50);

        line.Wait(SystemKeys.Healing.Text);

        Assert.InRange(line.AdmitAll().IndexOf(SystemKeys.Healing.Text), 0, 7);
    }

    /// <summary>An admission of three slots with room for one attempt, which is taken, and a line.</summary>
    private sealed class Line
    {
        private readonly Queue<Caller> _admitted = new();
        private readonly Caller _first;

        public Line(int coldRegisters)
        {
            var (options, time) = (new RegisterClientOptions { AttemptsMax = 1 }, new ManualClock());
            var slots = Enumerable.Range(0, 3)
                .Select(slot => new SlotAvailability(slot, options, time) { Disk = new Disk(IsCold: true) });
            Admission = new Admission(new Cluster().Configuration, [.. slots], options, time);
            _first = new Caller("first", _admitted);
            Assert.True(Admission.Enter(_first.Seat, again: false, recordBytes: null, changeBytes: 1));
            for (var i = 0; i < coldRegisters; i++)
            {
                Wait($"cold/{i}");
            }

            time.Advance(TimeSpan.FromSeconds(1));
        }

        public Admission Admission { get; }

        public Admission.Seat Wait(string key, int? recordBytes = null)
        {
            var seat = new Caller(key, _admitted).Seat;
            Assert.False(Admission.Enter(seat, again: false, recordBytes, changeBytes: 1));
            return seat;
        }

        /// <summary>Ends one attempt after the other, and returns the keys in the order of their turns.</summary>
        public List<string> AdmitAll()
        {
            var keys = new List<string>();
            Admission.Leave(_first.Seat, recordBytes: 1);
            while (_admitted.TryDequeue(out var next))
            {
                keys.Add(next.Key);
                Admission.Leave(next.Seat, recordBytes: 1);
            }

            return keys;
        }
    }

    private sealed class Caller : IAdmissionTarget
    {
        private readonly Queue<Caller> _admitted;

        public Caller(string key, Queue<Caller> admitted) =>
            (Key, Seat, _admitted) = (key, new Admission.Seat(this, new RegisterKey(key)), admitted);

        public string Key { get; }

        public Admission.Seat Seat { get; }

        public void Admitted() => _admitted.Enqueue(this);
    }

    private sealed record Disk(bool IsCold) : IDiskAcceptor
    {
        public TimeSpan ScanDebt => TimeSpan.Zero;
    }
}
