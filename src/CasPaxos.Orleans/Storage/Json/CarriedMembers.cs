using System.Buffers;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// The members of one JSON state that this build does not have. Each write puts their stored text back, so that a
/// rollback loses nothing of a newer build (rule J3).
/// </summary>
internal sealed class CarriedMembers
{
    private readonly JsonShapes _shapes;
    private readonly Type _declared;
    private readonly JsonPayload _stored;
    private readonly IReadOnlyDictionary<string, object?> _objects;
    private readonly HashSet<int> _numbers = [];

    /// <param name="shapes">The shapes of the silo.</param>
    /// <param name="declared">The class as which the state was read.</param>
    /// <param name="stored">The payload, which this object keeps.</param>
    /// <param name="state">What was read from it.</param>
    /// <param name="objects">The objects that were read, by their ids.</param>
    public CarriedMembers(
        JsonShapes shapes,
        Type declared,
        JsonPayload stored,
        object state,
        IReadOnlyDictionary<string, object?> objects)
    {
        _shapes = shapes;
        _declared = declared;
        _stored = stored;
        _objects = objects;
        Unknown = new(new JsonNodes(shapes, stored, objects).Visit(stored.Root, state));
        var seen = new HashSet<string>();
        foreach (var member in Unknown.All.Cast<UnknownProperty>())
        {
            Reserve(member.Property.Value, seen);
        }
    }

    public UnknownMembers Unknown { get; }

    /// <summary>The ids in the carried members, and in all that they refer to. A write leaves them unused.</summary>
    public IReadOnlySet<int> Numbers => _numbers;

    /// <summary>Adds the members to a payload that this build has just written.</summary>
    /// <param name="payload">The payload.</param>
    /// <param name="declared">The class as which the state is written.</param>
    /// <param name="state">The state.</param>
    /// <param name="ids">The ids of its objects.</param>
    /// <param name="check">Gets the result, and throws if that must not be stored.</param>
    /// <exception cref="InvalidDataException">A value would be lost.</exception>
    public byte[] AddTo(byte[] payload, Type declared, object state, ObjectIds ids, Action<byte[]> check)
    {
        using var written = declared == _declared ? JsonPayload.TryParse(payload) : null;
        if (written is null)
        {
            Unknown.RequireEmpty(declared == _declared ? "a converter writes no JSON" : "the class has changed");
            check(payload);
            return payload;
        }

        var now = Unknown.Follow(new JsonNodes(_shapes, written, objects: null).Visit(written.Root, state));
        var merge = new Merge(this, written, ids, now.Items.ToDictionary(
            static item => item.Node.Position, static item => item.Unknown!));
        merge.Write(written.Root, isStored: false);
        var whole = merge.Output.WrittenSpan.ToArray();
        check(whole);
        Unknown.Accept(now);
        return whole;
    }

    /// <summary>Untyped JSON may have a user's property <c>$id</c>, which is seldom a number.</summary>
    private static int? NumberOf(string? id) =>
        int.TryParse(id?.Split(':', '=')[0], CultureInfo.InvariantCulture, out var number) ? number : null;

    private void Reserve(JsonElement value, HashSet<string> seen)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        value = _stored.Resolve(value);
        if (JsonHead.Of(value).Id is { } id && NumberOf(id) is { } number)
        {
            _numbers.Add(number);
            if (!seen.Add(id))
            {
                return;
            }
        }

        foreach (var child in JsonPayload.ChildrenOf(value))
        {
            Reserve(child, seen);
        }
    }

    /// <summary>
    /// Copies a written payload, and appends the carried members to their objects. Known and carried members may share
    /// objects, so each object is defined where it first occurs, with the values that it has now.
    /// </summary>
    private sealed class Merge(
        CarriedMembers carried, JsonPayload written, ObjectIds ids, Dictionary<int, UnknownMember[]> unknown)
    {
        /// <summary>By id: the id to refer to, and whether its definition is in a carried member.</summary>
        private readonly Dictionary<string, (string Id, bool IsCarried)> _defined = [];

        private bool _isInCarried;

        public ArrayBufferWriter<byte> Output { get; } = new();

        public void Write(JsonElement value, bool isStored)
        {
            if (value.ValueKind == JsonValueKind.Object)
            {
                WriteShared(value, isStored);
            }
            else if (value.ValueKind == JsonValueKind.Array)
            {
                Output.Write("["u8);
                foreach (var item in value.EnumerateArray())
                {
                    Separate();
                    Write(item, isStored);
                }

                Output.Write("]"u8);
            }
            else
            {
                Output.Write(JsonMarshal.GetRawUtf8Value(value));
            }
        }

        private void WriteShared(JsonElement value, bool isStored)
        {
            RuntimeHelpers.EnsureSufficientExecutionStack();
            value = isStored ? carried._stored.Resolve(value)
                : JsonHead.Of(value).Reference is { } reference ? written.Find(reference) ?? value
                : value;
            var id = JsonHead.Of(value).Id;
            if (isStored && id is not null && carried._objects.GetValueOrDefault(id) is { } read
                && ids.Find(read) is { } present && written.Find(present) is { } edited)
            {
                WriteShared(edited, isStored: false);
            }
            else if (id is null || NumberOf(id) is null || _defined.TryAdd(id, (id, _isInCarried)))
            {
                WriteObject(value, isStored, newId: null);
            }
            else if (_isInCarried || !_defined[id].IsCarried)
            {
                Output.Write(Encoding.UTF8.GetBytes($$"""{"$ref":"{{_defined[id].Id}}"}"""));
            }
            else
            {
                // Orleans' own read skips the carried member, and could not follow a reference into it.
                _defined[id] = ($"{ids.Add(value: null, isSkipped: false)}={id}", false);
                WriteObject(value, isStored, _defined[id].Id);
            }
        }

        private void WriteObject(JsonElement value, bool isStored, string? newId)
        {
            Output.Write(newId is null ? "{"u8 : Encoding.UTF8.GetBytes($"{{\"$id\":\"{newId}\""));
            foreach (var property in value.EnumerateObject().Skip(newId is null ? 0 : 1))
            {
                WriteProperty(property, isStored);
            }

            var wasInCarried = _isInCarried;
            _isInCarried = true;
            foreach (var member in isStored ? [] : unknown.GetValueOrDefault(written.PositionOf(value)) ?? [])
            {
                WriteProperty(((UnknownProperty)member).Property, isStored: true);
            }

            _isInCarried = wasInCarried;
            Output.Write("}"u8);
        }

        private void WriteProperty(JsonProperty property, bool isStored)
        {
            Separate();
            Output.Write("\""u8);
            Output.Write(JsonMarshal.GetRawUtf8PropertyName(property));
            Output.Write("\":"u8);
            Write(property.Value, isStored);
        }

        private void Separate() => Output.Write(Output.WrittenSpan[^1] is (byte)'{' or (byte)'[' ? [] : ","u8);
    }
}
