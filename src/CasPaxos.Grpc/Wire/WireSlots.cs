using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;
using CasPaxos.Registers.Slots;
using Google.Protobuf;

namespace CasPaxos.Grpc.Wire;

/// <summary>Converts the configuration and the state of a slot to messages and back.</summary>
internal static class WireSlots
{
    private const int MarksMax = 100_000; // A slot has one mark for each opening since it was initialised.

    /// <summary>Converts a configuration to JSON; empty for null.</summary>
    public static ByteString ToWire(this Configuration? configuration) => configuration is null
        ? ByteString.Empty
        : UnsafeByteOperations.UnsafeWrap(ConfigurationCodec.Encode(new ConfigurationRecord(configuration)));

    /// <summary>Converts JSON to a configuration; null if it is empty.</summary>
    /// <exception cref="MalformedException">The configuration is invalid, or has an unknown format.</exception>
    public static Configuration? ToConfiguration(this ByteString json)
    {
        WireValues.CheckCount(json.Length, 0, ConfigurationCodec.MapBytesMax, "bytes in a configuration");
        try
        {
            return json.IsEmpty ? null : ConfigurationCodec.Decode(json.Span).Configuration;
        }
        catch (RecordFormatException wrong)
        {
            throw new MalformedException(wrong.Message);
        }
    }

    public static Description ToWire(this SlotFacts facts)
    {
        var message = new Description
        {
            Problem = facts.Problem ?? "",
            ProblemIsFinal = !facts.ProblemMayPass,
            Server = facts.Server ?? "",
            Store = facts.Store ?? "",
            HowToClear = facts.HowToClear,
            Identity = facts.Identity?.ToWire(),
            Zone = facts.Zone ?? "",
            ListedNodes = { facts.ListedNodes ?? [] },
            KnowsWeights = true, // Release 0.8 refuses weights without it.
            Offer = facts.Offer is { } offer
                ? new Offer
                {
                    ClusterId = offer.ClusterId.ToWire(),
                    IsSpare = offer.IsSpare,
                    FreeBytes = offer.FreeBytes,
                    MayFormTeam = offer.MayFormTeam,
                }
                : null,
        };
        if (facts.SilosKnowWeights is { } know)
        {
            message.SilosKnowWeights = know;
        }

        return message;
    }

    /// <summary>Converts the description that a node has returned.</summary>
    /// <param name="description">The message.</param>
    /// <param name="slot">The number under which the client knows the slot.</param>
    /// <param name="place">The slot and the address, for messages.</param>
    public static SlotFacts ToFacts(this Description description, int slot, string place) => new(slot, place)
    {
        Problem = description.Problem.Length == 0 ? null : $"{place}: {description.Problem}",
        ProblemMayPass = !description.ProblemIsFinal,
        Server = NullIfEmpty(description.Server),
        Store = NullIfEmpty(description.Store),
        HowToClear = description.HowToClear,
        Identity = description.Identity?.ToIdentity(),
        Zone = NullIfEmpty(description.Zone),
        ListedNodes = description.ListedNodes.Count == 0 ? null : description.ListedNodes,
        SilosKnowWeights = description.HasSilosKnowWeights ? description.SilosKnowWeights : null,
        Offer = description.Offer is { } offer
            ? new StoreOffer(offer.ClusterId.ToGuid("The cluster's id"), offer.IsSpare, offer.FreeBytes)
            {
                MayFormTeam = offer.MayFormTeam,
            }
            : null,
    };

    public static Status ToWire(this SlotStatus status)
    {
        var message = new Status
        {
            Problem = status.Problem ?? "", Floor = status.Floor?.ToWire(), Version = status.Version ?? "",
        };
        if (status.Epoch is { } epoch)
        {
            message.Epoch = epoch;
        }

        if (status.VersionFloor is { } floor)
        {
            message.VersionFloor = floor;
        }

        if (status.RowsEstimate is { } rows)
        {
            message.RowsEstimate = rows;
        }

        message.Store = status.Store?.ToWire();
        return message;
    }

    public static SlotStatus ToStatus(this Status status) => new(
        NullIfEmpty(status.Problem),
        status.HasEpoch ? status.Epoch : null,
        status.HasVersionFloor ? status.Floor.ToBallot() : null, // A store reports both floors, or none.
        status.HasVersionFloor ? status.VersionFloor : null,
        status.HasRowsEstimate ? status.RowsEstimate : null)
    {
        Version = NullIfEmpty(status.Version),
        Store = status.Store?.ToFigures(),
    };

    public static Mark ToWire(this OpeningMark mark) => new() { Opening = mark.Opening.ToWire(), Number = mark.Mark };

    public static OpeningMark ToMark(this Mark mark) => new(mark.Opening.ToGuid("An opening"), mark.Number);

    public static IReadOnlyList<OpeningMark> ToMarks(this Heard heard)
    {
        WireValues.CheckCount(heard.Marks.Count, 0, MarksMax, "marks of a replica");
        return [.. heard.Marks.Select(ToMark)];
    }

    public static Identity ToWire(this StoredIdentity identity) => new()
    {
        ClusterId = identity.ClusterId.ToWire(),
        Incarnation = identity.Incarnation.ToWire(),
        Configuration = identity.Configuration.ToWire(),
        Epoch = identity.Configuration?.Epoch ?? 0,
        Complete = identity.Complete,
        Unreadable = identity.Unreadable ?? "",
        Displaced = identity.Displaced ?? "",
    };

    /// <summary>Converts a message to an identity.</summary>
    /// <exception cref="MalformedException">The identity is invalid.</exception>
    public static StoredIdentity ToIdentity(this Identity identity) => new()
    {
        Unreadable = NullIfEmpty(identity.Unreadable),
        Complete = identity.Complete,
        ClusterId = identity.ClusterId.ToGuid("The cluster's id"),
        Incarnation = identity.Incarnation.ToGuid("An incarnation"),
        Configuration = identity.Configuration.ToConfiguration(),
        Displaced = NullIfEmpty(identity.Displaced),
    };

    private static string? NullIfEmpty(string text) => text.Length == 0 ? null : text;
}
