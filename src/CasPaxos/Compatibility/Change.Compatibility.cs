using System.Text.Json.Serialization;

namespace CasPaxos.Changes;

public abstract partial record Change
{
    public sealed partial record Delete
    {
        /// <summary>Makes a deletion with a time, which is not stored.</summary>
        [Obsolete("Omit At: a tombstone stores no time.", DiagnosticId = "CASPAXOS001")]
        public Delete(ETag? Expected, long At)
            : this(Expected) => this.At = At;

        // For Json.NET, which cannot choose among several constructors.
        private Delete()
            : this(Expected: null)
        {
        }

        /// <summary>Not used: the age of a tombstone counts from when the erasing process first sees it.</summary>
        [Obsolete("A tombstone stores no time.", DiagnosticId = "CASPAXOS001")]
        [JsonIgnore]
        public long At { get; init; }

        /// <summary>Deconstructs with <see cref="At"/>.</summary>
        [Obsolete("Omit At: a tombstone stores no time.", DiagnosticId = "CASPAXOS001")]
        public void Deconstruct(out ETag? Expected, out long At) => (Expected, At) = (this.Expected, this.At);
    }
}
