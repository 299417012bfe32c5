using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;

namespace CasPaxos;

public abstract partial record Outcome
{
    public sealed partial record Applied
    {
        /// <summary>Deconstructs without <see cref="Created"/>.</summary>
        public void Deconstruct(out ETag ETag, out Snapshot Current, out bool Recovered, out bool Final) =>
            (ETag, Current, Recovered, Final, _) = this;
    }

    public sealed partial record Unknown
    {
        /// <summary>Makes an outcome whose position is given as an ETag.</summary>
        [Obsolete("The parameter Since is now called RetryPosition.", DiagnosticId = "CASPAXOS001")]
        [OverloadResolutionPriority(-1)]
        public Unknown(OperationId Id, ETag Since, string Reason)
            : this(Id, RetryPosition: Since, Reason)
        {
        }

        // For Json.NET, which cannot choose among several constructors.
        private Unknown()
            : this(default, Position.Start, "")
        {
        }

        /// <summary>The former name of <see cref="RetryPosition"/>.</summary>
        [Obsolete("Use RetryPosition.", DiagnosticId = "CASPAXOS001")]
        [JsonIgnore]
        public ETag Since
        {
            get => new(RetryPosition.CreationId, RetryPosition.Version);
            init => RetryPosition = value;
        }
    }

    public sealed partial record Unavailable
    {
        /// <summary>Deconstructs without <see cref="Unreadable"/>.</summary>
        public void Deconstruct(out string Reason, out bool Overtaken) => (Reason, Overtaken, _) = this;
    }
}
